#include "connect/worker/sink_replays.h"

#include "common/base/log.h"
#include "common/text/numbers.h"
#include "ops/kafka/groups.h"

namespace edgelog::connect {
namespace {

std::optional<ops::ReplayFailure> failure_of(char its_fate) {
  switch (its_fate) {
    case fate::missing: return ops::ReplayFailure::missing;
    case fate::rejected: return ops::ReplayFailure::rejected;
    case fate::too_late: return ops::ReplayFailure::too_late;
    case fate::not_read: return ops::ReplayFailure::not_read;
    default: return std::nullopt;
  }
}

}  // namespace

// The sink reports a broker that is down itself.
std::optional<Replay> SinkReplays::next(std::int64_t mark) {
  const auto request = list_.next(reader_, mark);
  if (!request && request.error().code != Code::timeout && !std::exchange(has_warned_, true))
    LOG(warning, "{}: {}", reader_.name, request.error().what);
  if (!request || !*request) return std::nullopt;
  Replay replay{(*request)->id, (*request)->topic, {}};
  for (const auto& [partition, offset, time_ms] : (*request)->places)
    replay.records[static_cast<std::int32_t>(partition)].push_back({offset, time_ms});
  return replay;
}

Status SinkReplays::report(const Replay& replay) {
  ops::ReplayOutcome outcome;
  for (const auto& [partition, listed] : replay.records)
    for (std::size_t i = 0; i < listed.size(); ++i) {
      const char its_fate = replay.fates.at(partition).at(i);
      outcome.muted_alarms += static_cast<int>(its_fate == fate::muted);
      if (const auto failure = failure_of(its_fate))
        outcome.failures[{partition, listed[i].offset, listed[i].at_ms}] = *failure;
    }
  return list_.report({reader_, replay.id, replay.topic, {}}, outcome);
}

Result<std::int64_t> SinkReplays::mark_in_group() {
  ops::Cluster cluster(login_);
  TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
  const auto stored = TAKE(ops::read_offset_metadata(cluster, "connect-" + reader_.name));
  std::int64_t mark = 0;
  for (const auto& [topic, metadata] : stored)
    if (metadata.starts_with(mark_metadata_prefix))
      mark = std::max(mark, text::number_in<std::int64_t>(metadata.substr(mark_metadata_prefix.size())));
  return mark;
}

}  // namespace edgelog::connect
