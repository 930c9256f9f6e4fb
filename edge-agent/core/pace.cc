#include "edge-agent/core/pace.h"

#include <algorithm>
#include <utility>

#include "edge-agent/core/taking.h"

namespace edgelog::agent {

void expedite(State& state, Stream& stream) {
  if (!state.config.flash) return;
  stream.expedited_before = stream.row.next;
  state.urgent = true;
}

bool is_expedited(const Stream& stream, const Lane& lane) {
  return lane.unsealed.front().index < stream.expedited_before;
}

void pace_commit_began(State& state, Instant now) {
  Pace& pace = state.pace;
  pace.began = now;
  pace.sender_awaits_this = std::exchange(pace.sender_awaits_next, false);
}

// A sender that waited for this commit will send its next event now. If a seal started a commit first, that event would
// wait for two syncs.
void pace_committed(State& state, Instant now) {
  Pace& pace = state.pace;
  const Duration took = now - pace.began;
  if (state.config.flash) pace.next_commit = pace.began + flash_commit_period;
  if (!std::exchange(pace.sender_awaits_this, false)) return;
  pace.expects_event_until = now + std::min(Duration{2 * took.value()}, state.config.round_linger);
}

Instant earliest_seal(const State& state, const Stream& stream, const Lane& lane) {
  const Pace& pace = state.pace;
  if (state.journal.under_way()) return state.config.flash || pace.sender_awaits_this ? never : Instant{};
  const bool paced = state.config.flash && !is_expedited(stream, lane);
  return std::min(round_due(state), std::max(pace.expects_event_until, paced ? pace.next_commit : Instant{}));
}

bool seals_join_commit(const State& state, Instant now) {
  return (state.config.flash || now < state.pace.expects_event_until) && !state.group && !state.pace.held &&
         !state.journal.under_way() && round_due(state) <= now;
}

}  // namespace edgelog::agent
