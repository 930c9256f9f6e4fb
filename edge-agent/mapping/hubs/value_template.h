#pragma once
// The usual forms of Home Assistant's `value_template`, which docs/reference/built-in-mappings.md lists. Each takes one
// value from a payload and passes it through a few steps, so this is no engine for Jinja. Pure.
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

struct ValueTemplate {
  struct Step {
    std::string name;  // a filter or an operator
    std::string operand = {};
  };

  // Nothing: it has another form. An empty text stands for the whole payload.
  static std::optional<ValueTemplate> parse(std::string_view text);
  // Nothing: the payload has no such value. No `default` stands in for it, since no device has measured that.
  std::optional<std::string> read(std::string_view payload) const;

  std::vector<std::string> path;  // into a payload of JSON
  bool is_json = false;
  std::vector<Step> steps;
  std::map<std::string, std::string> words;  // replace the result, if it is among them
  std::optional<std::string> other_word;     // replaces any other result
};

}  // namespace edgelog::agent
