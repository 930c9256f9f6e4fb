#include "streams/kafka/retention.h"

#include <algorithm>

#include "common/io/loop.h"
#include "common/rdkafka/topics.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

Result<RetentionPolicy> retention_policy(KafkaReader& reader, const std::string& topic, const KafkaSettings& kafka) {
  auto settings = TAKE(rdkafka::topic_settings(reader.handle(), topic, kafka.request_ms));
  return policy_of(std::move(settings));
}

Result<std::string> too_short_retention(KafkaReader& reader, const Assignment& task, Lake* lake) {
  const Query& query = task.query;
  for (const std::string& topic : query.windows ? query.topics() : std::vector<std::string>()) {
    const auto policy = TAKE(retention_policy(reader, topic, task.environment.kafka));
    const Status lasts = check_input_lasts(query, topic, policy);
    if (lasts) continue;
    const Result<bool> is_kept = lake == nullptr ? false : lake->keeps(topic);
    if (is_kept && !*is_kept) return lasts.error().what;  // A log that does not answer is reported elsewhere.
  }
  return std::string();
}

void Retention::note_deleted(const std::string& topic, Millis until) {
  expiry_.complete_from = std::max(expiry_.complete_from, needs_nothing_before(task_.query, topic, until));
  Millis& deleted_until = expiry_.deleted_until.try_emplace(topic, no_time).first->second;
  deleted_until = std::max(deleted_until, until);
}

Result<Millis> Retention::complete_from(const Engine& engine, Duration age_max) {
  if (reader_ && io::boottime_now() - checked_ < age_max) return expiry_.complete_from;
  if (!reader_) {
    auto reader = TAKE(open_reader(task_.environment.kafka, task_.query));
    reader_ = std::move(reader);
  }
  const auto starts = TAKE(offsets_from(*reader_, task_.inputs, no_time));
  Millis ahead = 0;
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    const Place& place = task_.inputs[i];
    const std::int64_t start = starts.at(place);
    const Checkpoint checkpoint = engine.checkpoint(i);
    ahead = std::max(ahead, checkpoint.ahead);
    expiry_.fixed_until = std::max({expiry_.fixed_until, checkpoint.frozen, checkpoint.partial});
    const std::int64_t first_used =
        margin_before(task_.query, place.topic) + task_.query.silence > 0 ? 0 : checkpoint.origin;
    if (start <= first_used || std::exchange(log_starts_[place], start) == start) continue;
    const auto newest = TAKE(newest_deleted(*reader_, task_, place, start, checkpoint));
    note_deleted(place.topic, newest + 1);
  }
  TRY(allow_for_compaction(ahead));
  for (const std::string& topic : task_.query.topics())
    if (const Millis until = undone_.moved_in_lake_until(topic); until != no_time) note_deleted(topic, until + ahead);
  expiry_.ahead = ahead;
  expiry_.complete_from = std::max(expiry_.complete_from, expiry_.fixed_until);
  checked_ = io::boottime_now();
  return expiry_.complete_from;
}

Result<Millis> Retention::correctable_from(const Engine& engine, Lake& lake) {
  TRY(complete_from(engine, seconds(5)));
  Millis from = expiry_.fixed_until;
  for (const auto& [topic, deleted_until] : expiry_.deleted_until) {
    const auto is_kept = TAKE(lake.keeps(topic));
    if (!is_kept) from = std::max(from, needs_nothing_before(task_.query, topic, deleted_until));
  }
  return from;
}

std::vector<std::string> Retention::shortened_topics() const {
  std::vector<std::string> topics;
  for (const auto& [topic, deleted_until] : expiry_.deleted_until) topics.push_back(topic);
  return topics;
}

Millis Retention::complete_from(const Engine& engine, const LakePass& tables) const {
  Millis from = expiry_.fixed_until;
  for (const auto& [topic, deleted_until] : expiry_.deleted_until) {
    const Millis lacks_until = tables.has(topic)
                                   ? std::min(deleted_until, tables.lacks_until(topic, engine.checkpoint(0).began))
                                   : deleted_until;
    if (lacks_until != no_time) from = std::max(from, needs_nothing_before(task_.query, topic, lacks_until));
  }
  return from;
}

Millis Retention::untouched_before(const Engine& engine, const LakePass* tables) const {
  Millis oldest = end_of_time;
  for (std::size_t i = 0; i < task_.inputs.size(); ++i) {
    const Place& place = task_.inputs[i];
    const Checkpoint checkpoint = engine.checkpoint(i);
    if (undone_.moved_in_lake_until(place.topic) != no_time) return no_time;  // Those records may have any age.
    const auto start = log_starts_.find(place);
    if (start == log_starts_.end()) continue;
    const bool is_in_lake = tables != nullptr && tables->has(place.topic) &&
                            tables->lacks_until(place.topic, checkpoint.began) <= checkpoint.past_arrived;
    if (checkpoint.past_from >= 0 && checkpoint.past_from < start->second && !is_in_lake) return no_time;
    oldest = std::min(oldest, checkpoint.oldest);
  }
  return oldest == no_time ? no_time : task_.query.windows.first_containing(oldest - task_.query.after);
}

// A sink may still have a result that its topic has lost, and a smaller one must not replace it there.
Result<Expiry> Retention::expiry(const Engine& engine) {
  TRY(complete_from(engine, Duration{}));
  const auto places = TAKE(reader_->partitions(task_.query.to));
  const auto starts = TAKE(offsets_from(*reader_, places, no_time));
  const auto policy = TAKE(retention_policy(*reader_, task_.query.to, task_.environment.kafka));
  const Millis now = io::wall_now().value(), age = policy.age_max.value_or(end_of_time);
  Millis& from = expiry_.results_from;
  if (std::ranges::any_of(starts, [](const auto& start) { return start.second > 0; })) {
    const Millis by_age = std::max(age == end_of_time ? no_time : now - age, undone_.results_expired_until());
    from = std::max(from, policy.by_age_only && by_age != no_time ? by_age : now);
  }
  if (policy.compaction_lag) from = std::max(from, now - *policy.compaction_lag);
  return expiry_;
}

// Compaction does not move the start of a partition.
Status Retention::allow_for_compaction(Millis ahead) {
  for (const std::string& topic : task_.query.topics()) {
    const auto policy = TAKE(retention_policy(*reader_, topic, task_.environment.kafka));
    if (!policy.compaction_lag) continue;
    const Millis thinned_until = io::wall_now().value() - *policy.compaction_lag + ahead;
    expiry_.fixed_until = std::max(expiry_.fixed_until, needs_nothing_before(task_.query, topic, thinned_until));
  }
  return Ok{};
}

// Kafka does not say what it has deleted. retention.ms is a bound if records were deleted by age alone. The timeline
// always gives one, but a coarse one where many records were late.
Result<Millis> newest_deleted(KafkaReader& reader, const Assignment& task, const Place& place, std::int64_t log_start,
                              const Checkpoint& checkpoint) {
  auto scan = TAKE(Scan::between(reader, {{place, log_start}}, {{place, checkpoint.offset}}));
  std::optional<Millis> oldest;
  Timeline::Bounds deleted;
  const auto note_first = [&](const Record& record) -> Status {
    if (oldest) return Ok{};
    oldest = std::clamp<Millis>(record.at_ms, 0, end_of_time);
    deleted = checkpoint.timeline.newest_before(record.offset, *oldest);
    return Ok{};
  };
  while (!oldest && !scan.done()) TRY(scan.step(note_first, milliseconds(100)));
  TRY(reader.read_from({}));

  const auto policy = TAKE(retention_policy(reader, place.topic, task.environment.kafka));
  const bool ages = policy.age_max.value_or(end_of_time) != end_of_time;
  const Millis expired = ages ? io::wall_now().value() - *policy.age_max : no_time;
  const bool by_age = ages && policy.by_age_only && deleted.at_least <= expired;
  const Millis bound = std::max({oldest.value_or(end_of_time), expired, by_age ? no_time : deleted.at_most});
  // After a pause, the oldest record that is left says little about those before it.
  const Millis before_pause = std::max(expired, checkpoint.timeline.newest_until(log_start));
  return std::min(checkpoint.newest, std::min(bound, before_pause) + checkpoint.ahead);
}

}  // namespace edgelog::streams
