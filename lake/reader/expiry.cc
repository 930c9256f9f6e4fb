#include "lake/reader/expiry.h"

#include <algorithm>
#include <set>

#include "common/text/numbers.h"
#include "lake/iceberg/holes.h"
#include "lake/reader/archive_state.h"
#include "lake/reader/log_start.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {
namespace {

// A command that asks for exactly the retention has worked out its start a moment ago.
constexpr std::int64_t asking_ms_max = 60'000;

struct Retention {
  std::int64_t ms = unknown, bytes = unknown;  // Also `unknown` if they are unlimited.
  bool deletes = true;
};

// A login may lack the right to read settings.
Retention retention_of(Cluster& cluster, const std::string& topic) {
  Retention retention;
  const auto settings = topic_settings(cluster, topic);
  if (!settings) return retention;
  for (const TopicSetting& setting : *settings) {
    if (setting.name == "retention.ms") retention.ms = text::number_in<std::int64_t>(setting.value);
    if (setting.name == "retention.bytes") retention.bytes = text::number_in<std::int64_t>(setting.value);
    if (setting.name == "cleanup.policy") retention.deletes = setting.value.find("delete") != std::string::npos;
  }
  return retention;
}

// Of the partitions that have deleted some events and still have others.
std::set<std::int64_t> first_times_ms(Cluster& cluster, const std::vector<PartitionInLog>& partitions) {
  std::set<std::int64_t> times_ms;
  for (const PartitionInLog& log : partitions)
    if (log.range.from > 0)
      if (const auto ms = first_timestamp_ms(cluster, log.topic, log.range)) times_ms.insert(*ms);
  return times_ms;
}

Result<std::int64_t> expired_in_log_ms(Cluster& cluster, const std::string& topic, Retention& retention) {
  const auto partitions = TAKE(read_partitions(cluster, topic));
  if (std::ranges::all_of(partitions, [](const PartitionInLog& log) { return log.range.from == 0; }))
    return std::int64_t{0};
  retention = retention_of(cluster, topic);
  const auto marked_ms = read_expiry_mark(cluster.options(), topic);
  if (!marked_ms || !retention.deletes) return marked_ms;
  const std::int64_t now_ms = io::wall_now().value();
  const std::int64_t until_ms = std::max(*marked_ms, retention.ms < 0 ? 0 : now_ms - retention.ms - asking_ms_max);
  if (until_ms > 0 && retention.bytes < 0) return until_ms;
  // Only the events can tell. A limit of the size cuts each partition at a time of its own, and empties none.
  const std::set<std::int64_t> firsts_ms = first_times_ms(cluster, partitions);
  if (firsts_ms.empty()) return until_ms > 0 ? until_ms : now_ms;
  return std::clamp(retention.bytes < 0 ? *firsts_ms.begin() : *firsts_ms.rbegin(), until_ms,
                    std::max(until_ms, now_ms));
}

// When the table began, if the log had deleted events by then; or 0. A gap or a recreated topic sets the same time.
std::int64_t late_start_ms(const Archive::State& state) {
  const lake::Progress& progress = state.table->metadata.progress;
  const bool has_other_cause = progress.restores > 0 || !state.unstored.empty() || state.follows_lost_table;
  return has_other_cause ? 0 : progress.missing_at.value();
}

// It got what the log still had. Its oldest row tells that, unless that row was imported.
std::int64_t reach_of_late_table_ms(const Archive::State& state, const Retention& of_log) {
  const std::int64_t began_ms = late_start_ms(state);
  std::int64_t oldest_ms = began_ms;
  for (const lake::DataFile& file : state.table->files)
    if (file.month) oldest_ms = std::min(oldest_ms, file.times.first / 1000);
  return of_log.ms < 0 ? oldest_ms : std::max(oldest_ms, began_ms - of_log.ms);
}

// Rows from before this time have expired, or lack the sender that a viewer needs.
std::int64_t dropped_or_hidden_ms(const Archive::State& state) {
  const lake::Progress& progress = state.table->metadata.progress;
  return std::max(progress.expired_until, state.shows ? progress.senders_since : WallMillis{}).value();
}

}  // namespace

Result<std::int64_t> log_expired_until_ms(Cluster& cluster, const std::string& topic) {
  Retention unused;
  return expired_in_log_ms(cluster, topic, unused);
}

Result<std::optional<MissingPeriod>> expired_period(Cluster& cluster, const Archive& archive) {
  const Archive::State& state = archive.state();
  const std::optional<MissingPeriod> none;
  // Whoever names no start asks for all that is kept, unless the period ends before that.
  const std::int64_t named_ms = state.selection.from_ms > 0 ? state.selection.from_ms : state.selection.to_ms - 1;
  if (named_ms >= io::wall_now().value()) return none;
  if (state.table && named_ms >= std::max(late_start_ms(state), dropped_or_hidden_ms(state))) return none;
  if (!state.table && std::ranges::count(state.missing, MissingPeriod::Kind::deleted, &MissingPeriod::kind) > 0)
    return none;
  Retention of_log;
  const auto in_log_ms = TAKE(expired_in_log_ms(cluster, state.topic, of_log));
  const std::int64_t until_ms =
      state.table ? std::min(in_log_ms, std::max(reach_of_late_table_ms(state, of_log), dropped_or_hidden_ms(state)))
                  : in_log_ms;
  if (until_ms <= 0 || named_ms >= until_ms) return none;
  return std::optional(MissingPeriod{MissingPeriod::Kind::expired, INT64_MIN, until_ms,
                                     missing_sentence(state.topic, INT64_MIN, until_ms),
                                     "they are older than the topic's retention"});
}

}  // namespace edgelog::ops
