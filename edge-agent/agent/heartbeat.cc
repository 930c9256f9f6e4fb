#include "edge-agent/agent/heartbeat.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace edgelog::agent {
namespace {

constexpr std::int64_t clock_tolerance_ms = 60'000;
constexpr std::int64_t overdue_after_ms = 5000;  // beyond the stream's linger
constexpr std::int64_t long_linger_ms = 10'000;  // an operator would take such a wait for a backlog

std::int64_t linger_ms_of(const Config& config, const std::string& topic) {
  const auto own = config.streams.find(topic);
  return to_millis(std::max((own != config.streams.end() ? own->second : config.defaults).linger, Duration{0}));
}

}  // namespace

HeartbeatDraft draft_heartbeat(const Agent& core, const Config& config, Moment moment) {
  HeartbeatDraft draft;
  const std::int64_t best_ms = core.best_time(moment).value(), drift_ms = best_ms - moment.wall.value();
  const bool trusted = drift_ms < clock_tolerance_ms && drift_ms > -clock_tolerance_ms;
  draft.message.agent_time = moment.wall;
  draft.message.clock_trusted = trusted ? 1 : 0;
  if (trusted && core.is_time_confirmed()) draft.message.clock_trusted = uplink::clock_confirmed;
  Vitals& vitals = draft.vitals;
  vitals.shape = trusted ? "" : "clock;";
  vitals.unsettled = core.needs_list();
  for (StreamStatus& stream : core.status()) {
    uplink::StreamState& state = stream.state;
    if (state.newest > state.acknowledged) {
      const std::int64_t age_ms = best_ms - state.oldest_ms, linger_ms = linger_ms_of(config, state.topic);
      const bool overdue = age_ms > linger_ms + overdue_after_ms || age_ms < -clock_tolerance_ms;
      const bool lingers = !overdue && linger_ms >= long_linger_ms;
      if (lingers) state.oldest_ms = -1;
      vitals.backlog = vitals.backlog || !lingers;
      vitals.unsettled = vitals.unsettled || overdue;
    }
    fmt::format_to(std::back_inserter(vitals.shape), "{} {} {};", state.topic, stream.partition.value(), state.state);
    draft.partitions.push_back(stream.partition);
    draft.message.streams.push_back(std::move(state));
  }
  return draft;
}

}  // namespace edgelog::agent
