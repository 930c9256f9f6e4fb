#include "edge-agent/mapping/payload_forms.h"

#include <algorithm>

#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {

std::string binary_as_json(Bytes payload) {
  return "{\"bytes\":" + std::to_string(payload.size()) + ",\"base64\":\"" + base64(payload) + "\"}";
}

std::string columns_as_json(const TopicRule& rule, std::string_view payload) {
  std::string json;
  for (std::size_t begin = 0, column = 0; begin <= payload.size(); ++column) {
    const std::size_t end = std::min(payload.find(',', begin), payload.size());
    const std::string_view value = trim_payload(payload.substr(begin, end - begin));
    begin = end + 1;
    json += column == 0 ? '{' : ',';
    append_json_string(json,
                       column < rule.columns.size() ? rule.columns[column] : "column_" + std::to_string(column + 1));
    json += ':';
    if (value.empty())
      json += "null";
    else if (is_json_number(value))
      json += value;
    else
      append_json_string(json, value);
  }
  return json + '}';
}

bool calls_it_a_string(const TopicRule& rule, std::string_view field) {
  bool called = false;
  for (const EventRule& event : rule.events)
    for (const ValueRule& value : event.value) {
      if (!value.kind || (value.field != field && value.or_field != field)) continue;
      if (value.kind != JsonKind::string) return false;
      called = true;
    }
  return called;
}

bool keeps_text(const TopicRule& rule) {
  return !rule.bare.empty() &&
         std::ranges::any_of(rule.events, [](const EventRule& event) { return event.others != Others::as_rest_says; });
}

}  // namespace edgelog::agent
