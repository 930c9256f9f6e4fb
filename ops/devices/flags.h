#pragma once
// What the names and values that devices write mean for alarms.
#include "common/fleet/alarm_kinds.h"
#include "common/fleet/flag_values.h"

namespace edgelog::ops {

using flag_values::is_number;
using flag_values::Meaning;
using flag_values::meaning_of;
using flag_values::number_of;

struct AlarmName {
  const AlarmKind* kind = nullptr;  // null: the name has nothing to do with alarms
  bool certain = false;             // It is the kind's own name, in any spelling, perhaps with a channel's number.
};
// Of a field such as `alarm_1`, whose name does not say what it detects.
inline constexpr AlarmKind unnamed_alarm{"", "Alarm", true};
// "waterLeak" and "smoke_2" are certain, "leakage_status" is not, and "smoke_density" is no alarm's name.
AlarmName alarm_name_of(std::string_view field);
// The kind with which the name of a sensor or a happening ends, as "hall_smoke_2" and "FireWarning" do; or null.
const AlarmKind* alarm_in_title(std::string_view title);
// False for most events, without parsing them. True if alarm_name_of() may know a name in this JSON.
bool may_name_an_alarm(std::string_view json);

}  // namespace edgelog::ops
