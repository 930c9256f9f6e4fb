#include "lake/reader/lost_history.h"

#include <algorithm>

#include "lake/iceberg/table.h"

namespace edgelog::ops {
namespace {

bool begins_by(const KeptTopic& kept, std::int64_t time_ms) { return kept.oldest_ms.value_or(INT64_MAX) <= time_ms; }

// Whether the table has read every record that the other had read, judged without the times of their rows.
bool has_read_as_much(const KeptTopic& kept, const LostHistory& history) {
  constexpr std::int64_t same_event_ms = 600'000;  // Each lake notices a restore or a recreated topic at its own time.
  if (!kept.topic_id.empty() && kept.table == history.table && kept.topic_id == history.topic_id)
    return kept.complete_since_ms <= history.complete_since_ms + same_event_ms;
  const bool reads_topic = kept.oldest_ms || !kept.topic_id.empty();
  return reads_topic && kept.complete_since_ms == 0 && (kept.lost_until_ms > 0 || !history.has_former_log);
}

}  // namespace

KeptTopic describe_table(KeptTopic announced, const lake::Metadata& table,
                         const std::vector<const lake::DataFile*>& files, const Uuid& topic_id) {
  const lake::Progress& progress = table.progress;
  KeptTopic kept = std::move(announced);
  kept.table = table.uuid;
  kept.topic_id = progress.eras.follows(topic_id) ? progress.eras.first_id_of(topic_id) : "";
  if (!kept.topic_id.empty()) kept.is_awaited = false;
  kept.complete_since_ms = progress.missing_at.value();
  kept.senders_since_ms = progress.senders_since.value();
  kept.oldest_ms.reset();
  for (const lake::DataFile* file : files)
    if (file->month && progress.eras.has_file(topic_id, lake::stored_ms_of(*file)))
      kept.oldest_ms = std::min(kept.oldest_ms.value_or(INT64_MAX), file->times.first / 1000);
  // With these, readers know what they may miss while the lake is down.
  const std::vector<lake::LostRows> lost = lake::lost_by_restores(progress.eras, topic_id);
  kept.lost_until_ms = lost.empty() ? 0 : lost.back().noticed_ms;
  kept.epoch = -1;
  for (const auto& [partition, position] : progress.positions) kept.epoch = std::max(kept.epoch, position.epoch);
  return kept;
}

LostHistory history_of(const KeptTopic& kept, std::int64_t log_from_ms, std::int64_t now_ms) {
  return {.table = kept.table,
          .topic_id = kept.topic_id,
          .from_ms = kept.oldest_ms.value_or(INT64_MAX),
          .until_ms = std::max(log_from_ms, kept.lost_until_ms),
          .noticed_ms = now_ms,
          .complete_since_ms = kept.complete_since_ms,
          .retention_ms = kept.retention_ms,
          .has_former_log = kept.lost_until_ms > 0};
}

// The oldest row alone proves nothing, since an import gives every lake an early one.
bool covers(const KeptTopic& kept, const LostHistory& history) {
  const bool keeps_as_long =
      kept.retention_ms == 0 || (history.retention_ms > 0 && kept.retention_ms >= history.retention_ms);
  if (keeps_as_long && has_read_as_much(kept, history)) return true;
  return begins_by(kept, history.from_ms) && kept.complete_since_ms <= history.complete_since_ms;
}

bool is_covered(const std::vector<Offer>& offers, const std::string& topic, const LostHistory& history) {
  return std::ranges::any_of(offers_of(offers, topic, QueryResults::included),
                             [&](const Offer& offer) { return covers(offer.topics.at(topic), history); });
}

// Version 0.8 did not announce which table it meant. It cannot have meant one that has only just begun.
bool has_lost_history(const KeptTopic& announced, const KeptTopic& present, const lake::Metadata& table) {
  constexpr std::int64_t new_table_ms = 3'600'000;
  const bool is_other_table = announced.table.empty() ? table.age_ms < new_table_ms : announced.table != present.table;
  return announced.oldest_ms && is_other_table && !covers(present, history_of(announced));
}

std::optional<lake::Hole> hole_of(const LostHistory& lost, const std::vector<Offer>& offers, const std::string& topic,
                                  std::int64_t now_ms) {
  const bool has_expired = lost.retention_ms > 0 && now_ms - lost.retention_ms > lost.noticed_ms;
  if (lost.from_ms >= lost.until_ms || has_expired || is_covered(offers, topic, lost)) return std::nullopt;
  const std::vector<Offer> keeping = offers_of(offers, topic, QueryResults::included);
  const bool is_certain = keeping.empty() || !begins_by(keeping[0].topics.at(topic), lost.from_ms);
  return lake::Hole{is_certain ? lake::Hole::Cause::lost_table : lake::Hole::Cause::lost_part_of_table,
                    std::max(lost.from_ms, lake::Hole::unknown_start), lost.until_ms, lost.noticed_ms};
}

}  // namespace edgelog::ops
