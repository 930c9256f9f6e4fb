// Compares a table's positions with the log, which may have been cut by retention, restored or recreated.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/refill/lost_reads.h"
#include "common/text/job_warning.h"
#include "lake/iceberg/holes.h"
#include "lake/reader/holes.h"
#include "lake/tables/arrivals.h"
#include "lake/writer/succession.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

// The partitions in which retention has taken unread records.
struct SkippedOffsets {
  void add(std::int32_t partition, const LogFacts& log) {
    constexpr std::int64_t offsets_max = 100;  // Markers and late records may come first.
    partitions.insert(partition);
    if (log.first < log.end) survivors[partition] = {log.first, std::min(log.end, log.first + offsets_max)};
  }

  // A partition was complete up to its own last row. A quiet or empty one was so until the table last caught up, but
  // records may lag behind the clock, so that counts only up to the newest row.
  std::int64_t start_ms(const Table& table, const Progress& progress, std::int64_t now_ms) const {
    OffsetByPartition last_rows;
    for (const auto& [partition, position] : progress.positions)
      if (position.last >= 0) last_rows[partition] = position.last;
    auto arrivals_ms = arrival_times_ms(table, last_rows);
    std::erase_if(arrivals_ms, [now_ms](const auto& arrival) { return arrival.second > now_ms; });
    std::int64_t newest_ms = Hole::unknown_start, own_ms = INT64_MAX;
    for (const auto& [partition, ms] : arrivals_ms) newest_ms = std::max(newest_ms, ms);
    for (const std::int32_t partition : partitions)
      own_ms = std::min(own_ms, arrivals_ms.contains(partition) ? arrivals_ms.at(partition) : Hole::unknown_start);
    const std::int64_t caught_up_ms = progress.caught_up_at.value();
    return caught_up_ms == 0 ? own_ms : std::max(own_ms, std::min(caught_up_ms, newest_ms));
  }

  // A bound that cannot be found is the widest, and never holds up the table.
  Hole hole(const Table& table, const Progress& progress, SideReader& log, const std::string& topic) const {
    const std::int64_t now_ms = io::wall_now().value(), from_ms = start_ms(table, progress, now_ms);
    std::set<std::int32_t> bounded;
    std::int64_t to_ms = from_ms;
    const Status read = log.read(topic, survivors, [&](std::int32_t partition, const rdkafka::Record& record) {
      if (record.at_ms > from_ms && bounded.insert(partition).second) to_ms = std::max(to_ms, record.at_ms);
    });
    return {Hole::Cause::unread, from_ms, read && bounded == partitions ? std::min(to_ms, now_ms) : now_ms, now_ms};
  }

  std::set<std::int32_t> partitions;
  SideReader::Spans survivors;
};

}  // namespace

Status TopicCopy::follow_log() {
  table_->discard_pending();
  return around_.senders ? follow_succession() : compare_positions();
}

// Whether the table should have a new partition from offset 0 on, as when the partition or its topic was created while
// the lake was away. It owes nothing of what retention took before it was added to a topic, or that was brought back.
Result<bool> TopicCopy::owes_all_offsets(const std::map<std::int32_t, LogFacts>& facts) {
  if (!table_->pending().positions.empty()) return true;
  const bool is_whole = std::ranges::all_of(facts, [](const auto& log) { return log.second.first == 0; });
  if (is_whole || !around_.senders) return false;
  const auto is_old = TAKE(was_brought_back(around_.log, topic_));
  if (is_old) return false;
  const bool has_predecessor = !table_->committed().positions.empty();
  return has_predecessor ? Result<bool>(true) : around_.senders->was_awaited(around_.settings.name, topic_);
}

Status TopicCopy::compare_positions() {
  TablePositions& positions = table_->pending().positions;
  const auto facts = TAKE(around_.log.facts(topic_, positions));
  const auto owes_all = TAKE(owes_all_offsets(facts));
  std::vector<std::int32_t> replaced;
  SkippedOffsets skipped;
  for (const auto& [partition, log] : facts) {
    const bool is_owed = owes_all || positions.contains(partition);
    const Resumption next = resume({positions[partition].next, positions[partition].last}, log);
    if (next.kind == Resumption::waits)
      return Error{Code::timeout, fmt::format("{}-{}: a transaction is open since the restore", topic_, partition)};
    if (next.kind == Resumption::replaced) {
      replaced.push_back(partition);
      continue;
    }
    move_position(partition, log, next);
    if (is_owed && next.missing > 0) {
      skipped.add(partition, log);
      around_.report.missing.add(static_cast<std::uint64_t>(next.missing));
      LOG(warning, "{}: {}-{}: offsets {} to {} are gone: the topic's retention removed them before they were read",
          around_.settings.name, topic_, partition, next.next - next.missing, next.next - 1);
    }
    end_offsets_at_start_[partition] = log.end;
  }
  if (!skipped.partitions.empty())
    note_hole(table_->pending().eras, skipped.hole(table_->table(), table_->pending(), around_.log, topic_));
  decide_on_replaced(replaced, facts);
  discard_if_stopped();
  TRY(note_era(facts, replaced));
  return table_->has_pending() ? table_->commit(io::wall_now()) : Ok{};
}

// A partition that was empty fits any log. Its new rows would belong to a topic that a restore is about to replace.
void TopicCopy::discard_if_stopped() {
  if (!around_.senders || stopped_.empty()) return;
  table_->discard_pending();
  end_offsets_at_start_.clear();
}

void TopicCopy::move_position(std::int32_t partition, const LogFacts& log, const Resumption& next) {
  Position& position = table_->pending().positions.at(partition);
  refill::LostReads reads(position.lost_reads);
  reads.add({position.epoch, log.epoch, log.fork, position.next});
  if (next.kind == Resumption::restored) {
    LOG(warning,
        "{}: {}-{}: the log was restored and went back from offset {} to {}; continuing there. The table keeps the "
        "rows of the lost records",
        around_.settings.name, topic_, partition, position.next, log.fork);
    ++table_->pending().restores;
    const LostRows lost{partition, log.fork, position.next, position.epoch, log.epoch, io::wall_now().value()};
    table_->pending().eras.note_restore(lost, newest_file_ms());
    position = {};
  }
  if (next.meets_fork) position.lost_reads = reads.text();
  if (next.missing > 0) table_->pending().missing_at = io::wall_now();
  position.next = next.next;
  position.epoch = log.epoch;
}

// The word that lets the table go on depends on the positions, so it works once and may stay in the settings.
void TopicCopy::decide_on_replaced(const std::vector<std::int32_t>& replaced,
                                   const std::map<std::int32_t, LogFacts>& facts) {
  const std::string before = std::exchange(stopped_, {});
  if (replaced.empty()) return;
  TablePositions& positions = table_->pending().positions;
  std::string state;
  for (const std::int32_t partition : replaced)
    state += fmt::format("{} {} {} ", partition, positions[partition].next, positions[partition].hash);
  const std::string word = fmt::format("{}:{:08x}", topic_, fnv1a(state) >> 32);
  if (std::ranges::find(around_.settings.start_over, word) == around_.settings.start_over.end()) {
    stopped_ = fmt::format(
        "{0}, partition {1}: the log does not have the records that the table has read: was the topic deleted, or is "
        "this another log? To keep the rows and add the topic from its start, which repeats any events that both have, "
        "set start_over = [\"{2}\"] in [lake.{3}] "
        "and restart. To begin a new table, move {4} away, out of the lake",
        topic_, fmt::join(replaced, ", "), word, around_.settings.name, table_->table().folder().url(""));
    if (stopped_ != before) LOG(error, "{}: {}", around_.settings.name, stopped_);
    retry_ = io::boottime_now() + std::max(look_again, around_.settings.commit_every);
    return;
  }
  LOG(info, "{}: {}: start_over adds partition {} from its start", around_.settings.name, topic_,
      fmt::join(replaced, ", "));
  table_->pending().missing_at = io::wall_now();  // The old topic may have had records that were not read.
  ++table_->pending().restores;
  for (const std::int32_t partition : replaced) {
    positions[partition] = {.next = facts.at(partition).first, .epoch = facts.at(partition).epoch};
    end_offsets_at_start_[partition] = facts.at(partition).end;
  }
}

// A topic that is recreated and filled quickly gives its readers no error, so the last committed records are compared.
Status TopicCopy::check_log_is_same() {
  TablePositions moved;
  for (const auto& [partition, position] : table_->committed().positions)
    if (position != table_->pending().positions[partition]) moved[partition] = position;
  if (moved.empty()) return Ok{};
  TRY(check_topic_is_same());
  const WallMillis asked_at = io::wall_now();
  const auto facts = TAKE(around_.log.facts(topic_, moved));
  for (const auto& [partition, position] : moved) {
    if (!facts.contains(partition) ||
        resume({position.next, position.last}, facts.at(partition)).kind != Resumption::goes_on)
      return Error{Code::io, fmt::format("{}-{}: the log has changed under the table", topic_, partition)};
    table_->pending().positions[partition].epoch = facts.at(partition).epoch;
  }
  note_caught_up(facts, asked_at);
  return Ok{};
}

// A busy topic always has a few more records, so the ends that an earlier commit saw count too.
void TopicCopy::note_caught_up(const std::map<std::int32_t, LogFacts>& facts, WallMillis asked_at) {
  SeenEnds present{asked_at};
  for (const auto& [partition, log] : facts) present.ends[partition] = log.end;
  if (has_read(present.ends)) seen_ends_ = present;
  if (!has_read(seen_ends_.ends)) return;
  if (!seen_ends_.ends.empty()) table_->pending().caught_up_at = seen_ends_.at;
  seen_ends_ = std::move(present);
}

std::string TopicCopy::recent_hole() const {
  constexpr std::int64_t week_ms = 7 * 86'400'000, minute_ms = 60'000;
  if (!table_) return "";
  std::vector<Hole> holes = holes_among(table_->committed().eras.lost_rows_of_all_topics());
  std::erase_if(holes, [](const Hole& hole) { return hole.cause != Hole::Cause::unread; });
  if (holes.empty() || holes.back().stored_by_ms + week_ms < io::wall_now().value()) return "";
  return fmt::format(
      "{}{}: the log deleted them before the lake had stored them. Raise the topic's retention if the lake may be down "
      "that long again; this warning ends after a week",
      text::job_warning, ops::missing_sentence(topic_, holes.back().from_ms, holes.back().to_ms + minute_ms));
}

}  // namespace edgelog::lake
