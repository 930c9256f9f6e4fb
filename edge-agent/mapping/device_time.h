#pragma once
// A device's own time as its payload gives it, and how far it is to be trusted. Pure. A time never decides
// what becomes of an event: it travels in a header, with its trust in another.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/time.h"
#include "edge-agent/mapping/device_time_zone.h"
#include "edge-agent/mapping/time_pattern.h"

namespace edgelog::agent {

enum class TimeFormat : unsigned char {
  any,         // iso8601 if it is text, else a number: seconds below 1e11, milliseconds above
  iso8601,     // "2022-10-09T20:13:08Z", fraction and offset allowed; without a zone it is local
  unix_s,      // seconds, as any JSON number
  unix_ms,     // milliseconds, likewise
  us_local,    // "07/24/05 00:30:00", without a zone
  unix_local,  // a number as for `any`, which the device has made of its local time as if that were UTC
};

// ok; unset: before the clock can have been set; ahead: more than five minutes ahead of the agent's;
// local: of an unknown time zone, taken for UTC; unreadable: there was something, but no time, or a day that no
// calendar has.
enum class ClockTrust : unsigned char { none, ok, unset, ahead, local, unreadable };

struct DeviceTime {
  std::optional<WallMillis> at;
  ClockTrust trust = ClockTrust::none;
};

// `zone`: of times that name none; null: unknown.
DeviceTime read_device_time(std::string_view text, TimeFormat format, WallMillis earliest, WallMillis now,
                            const TimeZone* zone = nullptr);
DeviceTime read_device_time(std::string_view text, const TimePattern& pattern, WallMillis earliest, WallMillis now,
                            const TimeZone* zone = nullptr);
std::string_view name_of(ClockTrust trust);

}  // namespace edgelog::agent
