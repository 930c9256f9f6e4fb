#pragma once
// When an event happened, as pages and door rules take it: the `event_time` of common/text/event_columns.h.
#include "ops/model/event.h"

namespace edgelog::ops {

// A device's time counts while it is at most this far ahead of its agent's. So a search for the events of a period
// begins this much earlier in the log. It ends only with the log, because an event may be uploaded at any later time.
inline constexpr std::int64_t device_lead_ms_max = 300'000;

struct Happened {
  std::int64_t at_ms = 0, arrival_ms = 0;
  bool uncertain = false;  // No clock that could be trusted has given `at_ms`.
};

Happened when_happened(const EventView& event);
Happened when_happened(const Event& event);

}  // namespace edgelog::ops
