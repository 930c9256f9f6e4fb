#include "edge-agent/mapping/hubs/hub_status.h"

#include <string>

#include "common/json/object.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {

std::optional<bool> says_online(std::string_view payload) {
  constexpr std::size_t status_bytes_max = 4 << 10;
  if (payload.size() > status_bytes_max) return std::nullopt;
  std::string word = text::lower_case(trim_payload(payload));
  if (const auto object = word.starts_with('{') ? json::Object::parse(word) : std::nullopt)
    word = std::string(object->value(object->has("state") ? "state" : "value").text);
  if (word == "online" || word == "true" || word == "connected" || word == "1") return true;
  if (word == "offline" || word == "false" || word == "disconnected" || word == "0") return false;
  return std::nullopt;
}

}  // namespace edgelog::agent
