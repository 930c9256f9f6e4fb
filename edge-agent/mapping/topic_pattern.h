#pragma once
// Patterns of MQTT topics in mapping files: literal levels, `{name}` for one level, `{name...}` for one
// or more: "zigbee2mqtt/{device...}/availability". Pure; immutable after parse.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace edgelog::agent {

// What a topic gave for a pattern's names; views into the topic.
struct Captures {
  std::vector<std::pair<std::string_view, std::string_view>> values;
  std::string_view find(std::string_view name) const {  // empty if there is none
    for (const auto& [key, value] : values)
      if (key == name) return value;
    return {};
  }
};

class TopicPattern {
 public:
  // Code::invalid with what is wrong: an empty name, a name twice, more than one `...`, MQTT's own wildcards.
  static Result<TopicPattern> parse(std::string_view text);

  // `{device}` takes `device_levels` levels.
  bool match(std::string_view topic, Captures& captures, std::size_t device_levels = 1) const;
  // The literal levels before `{device}`, with their last slash. Nothing: the pattern does not begin like that.
  std::optional<std::string_view> text_before_device() const;
  bool has_device_at(std::size_t level) const;
  bool has(std::string_view name) const;
  // The narrowest MQTT filter that covers the pattern.
  std::string filter() const;
  const std::string& text() const { return text_; }

 private:
  struct Level {
    enum class Kind : unsigned char { literal, one, many } kind;
    std::string text;  // literal or name
  };
  std::string text_;
  std::vector<Level> levels_;
};

// Whether some topic fits both of these MQTT filters.
bool filters_meet(std::string_view one, std::string_view other);

}  // namespace edgelog::agent
