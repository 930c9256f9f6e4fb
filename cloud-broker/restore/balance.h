#pragma once
// The one table that every recovery prints: for each topic, its events now, afterwards, and those that are lost. Events
// are counted in offsets. Pure.
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace edgelog::restore {

// Of one partition. A count of -1 is unknown, and so is a time of -1.
struct Balance {
  std::string topic;
  std::int64_t now = 0, afterwards = 0;
  std::int64_t lost = 0, lost_since_ms = -1;
  bool at_most = false;    // Another broker may have those that are lost here.
  bool uncounted = false;  // More may be lost, which nothing here has seen.
  std::int64_t uncounted_after_ms = -1;
  std::string cause = {};  // of the loss
};

// The heading and one indented line for each topic, those that lose events first. Internal topics share a line, and so
// do the last of very many topics without a counted loss.
std::vector<std::string> balance_lines(const std::vector<Balance>& partitions,
                                       const std::function<std::string(std::int64_t ms)>& time_text);

}  // namespace edgelog::restore
