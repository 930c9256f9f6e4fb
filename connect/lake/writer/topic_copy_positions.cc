// Compares a table's positions with the log, which may have been cut by retention, restored or recreated.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/lake/iceberg/holes.h"
#include "connect/lake/tables/arrivals.h"
#include "connect/lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

// A partition may have been added while the lake was away.
bool has_skipped(const std::optional<Position>& stored, const Resumption& next) {
  return (stored ? next.missing : next.position.next) > 0;
}

// The partitions in which retention has taken unread records.
struct SkippedOffsets {
  void add(std::int32_t partition, const Position& position, const LogFacts& log) {
    constexpr std::int64_t offsets_max = 100;  // Markers and late records may come first.
    last_read[partition] = position.last;
    if (log.first < log.end) survivors[partition] = {log.first, std::min(log.end, log.first + offsets_max)};
  }

  // A bound that cannot be found is the widest, and never holds up the table.
  Hole hole(const Table& table, SideReader& log, const std::string& topic) const {
    const std::int64_t now_ms = io::wall_now().value();
    std::int64_t from_ms = earliest_arrival_ms(table, last_read).value_or(Hole::unknown_start);
    if (from_ms > now_ms) from_ms = Hole::unknown_start;
    std::set<std::int32_t> bounded;
    std::int64_t to_ms = from_ms;
    const Status read = log.read(topic, survivors, [&](std::int32_t partition, const rdkafka::Record& record) {
      if (record.at_ms > from_ms && bounded.insert(partition).second) to_ms = std::max(to_ms, record.at_ms);
    });
    return {from_ms, read && bounded.size() == last_read.size() ? std::min(to_ms, now_ms) : now_ms};
  }

  OffsetByPartition last_read;
  SideReader::Spans survivors;
};

}  // namespace

Status TopicCopy::follow_log() {
  table_->discard_pending();
  return around_.senders ? follow_succession() : compare_positions();
}

Status TopicCopy::compare_positions() {
  TablePositions& positions = table_->pending().positions;
  const auto facts = around_.log.facts(topic_, positions);
  if (!facts) return facts.error();
  std::vector<std::int32_t> replaced;
  SkippedOffsets skipped;
  const bool has_begun = !positions.empty();
  for (const auto& [partition, log] : *facts) {
    const auto stored = positions.contains(partition) ? std::optional(positions[partition]) : std::nullopt;
    const Resumption next = resume(stored, log);
    if (next.kind == Resumption::waits)
      return Error{Code::timeout, fmt::format("{}-{}: a transaction is open since the restore", topic_, partition)};
    if (next.kind == Resumption::replaced) {
      replaced.push_back(partition);
      continue;
    }
    note(partition, stored.value_or(Position{}), next);
    if (has_skipped(stored, next) && has_begun) skipped.add(partition, next.position, log);
    positions[partition] = next.position;
    end_offsets_at_start_[partition] = log.end;
  }
  if (!skipped.last_read.empty())
    note_hole(table_->pending().eras, skipped.hole(table_->table(), around_.log, topic_), newest_file_ms());
  decide_on_replaced(replaced, *facts);
  if (around_.senders && !stopped_.empty()) {
    // A partition that was empty fits any log. Its new rows would belong to a topic that a restore is about to replace.
    table_->discard_pending();
    end_offsets_at_start_.clear();
  }
  TRY(note_era(*facts, replaced));
  return table_->has_pending() ? table_->commit(io::wall_now()) : Ok{};
}

void TopicCopy::note(std::int32_t partition, const Position& stored, const Resumption& next) {
  const std::string& name = around_.settings.name;
  if (next.kind == Resumption::restored)
    LOG(warning,
        "{}: {}-{}: the log was restored and went back from offset {} to {}; continuing there. The table keeps the "
        "rows of the lost records",
        name, topic_, partition, stored.next, next.position.next - next.missing);
  if (next.kind == Resumption::restored) {
    ++table_->pending().restores;
    const LostRows lost{partition,           next.position.next - next.missing,
                        stored.next,         stored.epoch,
                        next.position.epoch, io::wall_now().value()};
    table_->pending().eras.note_restore(lost, newest_file_ms());
  }
  if (next.missing > 0 || next.position.next > stored.next) table_->pending().missing_at = io::wall_now();
  if (next.missing == 0) return;
  around_.report.missing.add(static_cast<std::uint64_t>(next.missing));
  LOG(warning, "{}: {}-{}: offsets {} to {} are gone: the topic's retention removed them before they were read", name,
      topic_, partition, next.position.next - next.missing, next.position.next - 1);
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
    positions[partition] = resume(std::nullopt, facts.at(partition)).position;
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
  const auto facts = around_.log.facts(topic_, moved);
  if (!facts) return facts.error();
  for (const auto& [partition, position] : moved) {
    if (!facts->contains(partition) || resume(position, facts->at(partition)).kind != Resumption::goes_on)
      return Error{Code::io, fmt::format("{}-{}: the log has changed under the table", topic_, partition)};
    table_->pending().positions[partition].epoch = facts->at(partition).epoch;
  }
  return Ok{};
}

}  // namespace edgelog::lake
