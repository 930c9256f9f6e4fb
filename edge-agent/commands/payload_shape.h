#pragma once
// The `payload` of a [[command]] table: JSON or plain text, with names in braces where values go. Pure.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::commands {

class PayloadShape {
 public:
  struct Value {
    std::string json, text;  // the second is without quotes and escapes
  };
  using Values = std::map<std::string, Value, std::less<>>;

  // `fields` may stand in braces, and in JSON `device` too. The error says what was expected.
  static Result<PayloadShape> parse(std::string_view text, const std::set<std::string>& fields);

  bool uses(std::string_view name) const;
  // A value cannot change the structure of JSON. The error names a value that is missing.
  Result<std::string> fill(const Values& values) const;

 private:
  struct Slot {
    std::string before, name;
    bool in_string = false;
  };

  std::vector<Slot> slots_;
  std::string end_;
  bool is_json_ = false;
};

}  // namespace edgelog::commands
