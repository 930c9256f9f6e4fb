#include "watch/alerts/refill_wait.h"

namespace edgelog::ops::watch {

void RefillWait::note_event(Stream stream, Now now) {
  heard_ms_[stream] = last_ms_ = now.steady_ms;
  if (!began_ms_) began_ms_ = now.steady_ms;
}

void RefillWait::pass(Now now) {
  std::erase_if(heard_ms_, [&](const auto& entry) { return now.steady_ms - entry.second >= open_pause_ms; });
  if (began_ms_ && (now.steady_ms - last_ms_ >= ended_pause_ms || now.steady_ms - *began_ms_ >= ended_wait_ms_max))
    began_ms_.reset();
}

bool RefillWait::holds(const Notice& alarm, Now now) const {
  const AlarmFacts& facts = alarm.alarm;
  if (facts.arrival != AlarmFacts::Arrival::refilled || facts.replaces()) return false;
  if (!alarm.open) return began_ms_.has_value();
  return heard_ms_.contains({facts.sender, facts.last_place}) &&
         std::abs(now.wall_ms - facts.raised_ms) < open_wait_ms_max;
}

}  // namespace edgelog::ops::watch
