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
  // lacks a part of the date, has %I without %p, or names a zone by %Z.
  static Result<TimePattern> parse(std::string_view text);

  // Milliseconds since 1970, of a local time as if it were UTC. Nothing: the text does not fit, or the day does not
  // exist.
  std::optional<std::int64_t> read(std::string_view text) const;
  // False if the pattern has %z or %s, or ends with Z, UTC or GMT.
  bool is_local() const { return is_local_; }

 private:
  std::optional<std::int64_t> read_unix_time(std::string_view text) const;

  std::string format_;  // in cctz's syntax
  bool is_local_ = true, is_unix_time_ = false;
};

}  // namespace edgelog::agent
