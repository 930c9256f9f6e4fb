#include "edge-agent/mapping/standing_alarms.h"

#include <algorithm>

#include "common/fleet/alarm_kinds.h"
#include "common/json/object.h"

namespace edgelog::agent {

// It is asked of every event of a hub, so it parses nothing.
bool is_of_detector(std::string_view value) {
  for (std::size_t end = 0; (end = value.find("\":", end + 1)) != std::string_view::npos;) {
    const std::string_view rest = value.substr(end + 2);
    if (!rest.starts_with("true") && !rest.starts_with("false")) continue;
    const std::size_t begin = value.rfind('"', end - 1) + 1;
    if (find_alarm_kind(value.substr(begin, end - begin)) != nullptr) return true;
  }
  return false;
}

bool mark_standing_alarm(std::string& value) {
  const auto object = json::Object::parse(value);
  const auto is_on = [](const json::Field& field) {
    return field.value.raw == "true" && find_alarm_kind(field.name) != nullptr;
  };
  const auto passes = [](const json::Field& field) { return says_momentary(field.name, field.value.text); };
  if (!object || std::ranges::none_of(*object, is_on) || std::ranges::any_of(*object, passes)) return false;
  value.insert(value.rfind('}'), R"(,"age_unknown":true)");
  return true;
}

}  // namespace edgelog::agent
