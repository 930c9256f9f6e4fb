#pragma once
// What an agent knows about a time that it doubts (docs/internals/formats.md, "Events"). Each header is a decimal
// number of milliseconds.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/text/numbers.h"

namespace edgelog::text {

// Beside edgelog.uncertain: the event happened between these two times. Without the second, its arrival is the latest.
inline constexpr const char *earliest_header = "edgelog.earliest", *latest_header = "edgelog.latest";
// The site's clock minus the server's, where they differ by more than a minute. It makes no time uncertain.
inline constexpr const char* skew_header = "edgelog.skew";

struct TimeBounds {
  std::int64_t earliest_ms = 0, latest_ms = 0;  // both included
  bool operator==(const TimeBounds&) const = default;
};

// Give it each header of a record.
class BoundHeaders {
 public:
  void note(std::string_view name, std::string_view value) {
    if (name == earliest_header) earliest_ms_ = to_number<std::int64_t>(value).value_or(-1);
    if (name == latest_header) latest_ms_ = to_number<std::int64_t>(value).value_or(-1);
  }
  // None if the headers are missing or contradict each other. An uncertain time may then be any time.
  std::optional<TimeBounds> bounds(std::int64_t arrival_ms) const {
    const std::int64_t latest_ms = latest_ms_.value_or(arrival_ms);
    if (earliest_ms_ < 0 || latest_ms < earliest_ms_) return std::nullopt;
    return TimeBounds{earliest_ms_, latest_ms};
  }

 private:
  std::int64_t earliest_ms_ = -1;
  std::optional<std::int64_t> latest_ms_;
};

}  // namespace edgelog::text
