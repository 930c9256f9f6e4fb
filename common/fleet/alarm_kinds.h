#pragma once
// The alarms that the event model knows by the name of a field. The watch raises them, and an agent on flash commits
// them at once.
#include <algorithm>
#include <string_view>

namespace edgelog {

struct AlarmKind {
  std::string_view field, title;
  bool metered = false;  // Meters and sensors commonly send an amount under the same name.
};

inline constexpr AlarmKind alarm_kinds[] = {
    {"smoke", "Smoke"},           {"gas", "Gas", true},    {"carbon_monoxide", "Carbon monoxide", true},
    {"water_leak", "Water leak"}, {"tamper", "Tampering"}, {"duress", "Duress"},
    {"heat_alarm", "Heat"}};
inline constexpr std::string_view forced_title = "Door forced", held_open_title = "Door held open";
// Values of the field `event` that are an alarm each time.
inline constexpr std::string_view alarm_events[] = {"forced", "held_open", "duress", "tamper"};

// Whether this field says that the device will not report the end of the alarm beside it. "Pulse" is Dahua's word.
constexpr bool says_momentary(std::string_view name, std::string_view value) {
  return (name == "momentary" && value == "true") || (name == "state" && value == "Pulse");
}

// Returns null if no kind has this field.
constexpr const AlarmKind* find_alarm_kind(std::string_view field) {
  const auto* const found = std::ranges::find(alarm_kinds, field, &AlarmKind::field);
  return found == std::end(alarm_kinds) ? nullptr : found;
}

}  // namespace edgelog
