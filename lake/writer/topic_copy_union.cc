// Records what a union read needs: who sent each row, and which topic it is of.
#include <algorithm>

#include "common/base/log.h"
#include "lake/iceberg/holes.h"
#include "lake/writer/succession.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

// Version 0.7 records no gap, and a table without union read does not record where a recreated topic begins. Both set
// missing_at. So does a table's first commit if retention had trimmed the topic by then, which is no gap.
std::optional<Hole> unrecorded_hole(const Table& table, const Progress& progress, WallMillis now) {
  constexpr std::int64_t first_commit_ms = 60'000;
  const std::int64_t at_ms = progress.missing_at.value();
  const auto is_that_gap = [at_ms](const Hole& hole) { return hole.stored_by_ms >= at_ms; };
  const bool is_recorded = std::ranges::any_of(holes_among(progress.eras.lost_rows_of_all_topics()), is_that_gap);
  if (at_ms == 0 || is_recorded || table.age_ms(now) - (now.value() - at_ms) < first_commit_ms) return std::nullopt;
  return Hole{Hole::Cause::unrecorded, Hole::unknown_start, at_ms, at_ms};
}

}  // namespace

Result<std::vector<Senders::Run>> TopicCopy::senders_of(std::int32_t partition,
                                                        std::span<const rdkafka::Record> records) {
  const auto [first, last] = std::ranges::minmax_element(records, {}, &rdkafka::Record::offset);
  if (!around_.senders) return std::vector<Senders::Run>{{last->offset + 1}};
  return around_.senders->runs(topic_, PartitionIndex{partition}, first->offset, last->offset + 1);
}

std::int64_t TopicCopy::newest_file_ms() const {
  std::int64_t newest_ms = 0;
  for (const DataFile* file : table_->table().files()) newest_ms = std::max(newest_ms, stored_ms_of(*file));
  return newest_ms;
}

Status TopicCopy::follow_succession() {
  const auto id = TAKE(around_.senders->topic_id(topic_));
  const auto previous_ids = TAKE(around_.senders->previous_ids(topic_));
  const TopicIdentity present{around_.senders->cluster_id(), id, previous_ids};
  Succession succession(around_.bucket, around_.limits, topic_, table_->table().metadata().uuid);
  TRY(succession.load());
  TRY(follow_move(present, succession));
  const auto has_turned = TAKE(succession.turn_to(present, around_.log, table_->pending(), newest_file_ms()));
  if (has_turned) {
    LOG(info, "{}: {} was created again or has come back; its table keeps all rows, and goes on", around_.settings.name,
        topic_);
    table_->pending().missing_at = io::wall_now();  // The former topic may have had records that were not read.
    table_->pending().caught_up_at = {};
    ++table_->pending().restores;
  }
  TRY(follow_returned_records(id));
  TRY(compare_positions());
  return stopped_.empty() ? succession.confirm(present) : Ok{};
}

// Without union_read nobody asks for the id, so a table that meets other records begins an era of no topic.
Status TopicCopy::note_era(const std::map<std::int32_t, LogFacts>& facts, const std::vector<std::int32_t>& replaced) {
  Progress& progress = table_->pending();
  if (!around_.senders && (progress.eras.empty() || replaced.empty())) return Ok{};
  const auto id = TAKE(around_.senders ? around_.senders->topic_id(topic_) : Uuid{});
  auto evidence = Eras::Evidence::unknown;
  if (std::ranges::any_of(facts, [](const auto& log) { return log.second.same_record == true; }))
    evidence = Eras::Evidence::same_records;
  else if (!replaced.empty())
    evidence = Eras::Evidence::other_records;
  if (progress.eras.empty() && !table_->table().files().empty()) {
    progress.senders_since = io::wall_now();
    progress.has_results = holds_current_results(table_->schema().columns());
    if (const auto hole = unrecorded_hole(table_->table(), table_->committed(), io::wall_now()))
      note_hole(progress.eras, *hole);
  }
  progress.eras.follow(id, evidence, newest_file_ms());
  progress.is_stopped = !stopped_.empty();
  return Ok{};
}

// A topic that is created again, and filled up to the same offsets, gives the reader neither a record nor an error.
void TopicCopy::look_at_topic() {
  if (!around_.senders || end_offsets_at_start_.empty() || io::boottime_now() < topic_at_) return;
  const auto id = around_.senders->topic_id(topic_);
  topic_at_ = io::boottime_now() + (id ? look_again : seconds(60));  // The reader reports a log that is down.
  if (id && !table_->pending().eras.follows(*id)) retry_ = {};
}

Status TopicCopy::check_topic_is_same() {
  if (!around_.senders) return Ok{};
  const auto id = TAKE(around_.senders->topic_id(topic_));
  if (table_->pending().eras.follows(id)) return Ok{};
  return Error{Code::io, topic_ + ": the topic was created again"};
}

}  // namespace edgelog::lake
