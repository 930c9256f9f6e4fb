#pragma once
// A strptime pattern for the times of a device, such as "%d.%m.%Y %H:%M:%S". Pure; immutable after parse.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::agent {

class TimePattern {
 public:
  // Code::invalid with what was expected. It refuses a pattern that would give a wrong time without failing: one that
  // lacks a part of the date, or has %I without %p.
  static Result<TimePattern> parse(std::string_view text);

  struct Time {
    std::int64_t ms = 0;                 // since 1970, of a local time as if it were UTC
    std::string_view abbreviation = {};  // the part of the text that %Z stands for
  };
  // Nothing: the text does not fit, or the day does not exist.
  std::optional<Time> read(std::string_view text) const;
  // False if the pattern has %z or %s, has UTC, GMT or +00:00 in it, or ends with Z.
  bool is_local() const { return is_local_; }

 private:
  std::optional<Time> read_unix_time(std::string_view text) const;

  std::string format_;                          // in cctz's syntax
  std::optional<std::size_t> abbreviation_at_;  // where %Z stood in it
  bool is_local_ = true, is_unix_time_ = false;
};

}  // namespace edgelog::agent
