#pragma once
// The mark of an event that its agent could not date. Its time of arrival is a guess, which keeps the event's distance
// from its neighbours but may be years off.
#include <string_view>

#include "common/text/event_columns.h"

namespace edgelog::text {

// Readers test only whether the header is present.
inline constexpr const char *uncertain_header = "edgelog.uncertain", *uncertain_value = "clock";

// Whether `event_time` is a guess. `marked`: the record has that header. A device's trusted time needs no agent's
// clock.
inline bool is_time_uncertain(bool marked, const TimeHeaders& headers) {
  return marked && !(headers.clock == "ok" && event_times(-1, headers).device_time);
}

}  // namespace edgelog::text
