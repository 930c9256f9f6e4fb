#pragma once
// Finds what somebody meant by a mistyped command, flag or key.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::config {

// The known name that differs from `typed` by the fewest letters, if they are at most a third of it. Otherwise the
// shortest one that begins with `typed`. Case does not count, and neither does the difference between - and _.
std::optional<std::string> nearest(std::string_view typed, const std::vector<std::string>& known);

// "; did you mean NAME?", or nothing.
std::string did_you_mean(std::string_view typed, const std::vector<std::string>& known);

}  // namespace edgelog::config
