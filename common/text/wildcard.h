#pragma once
// Patterns in which * stands for any characters, or none. A match takes at most pattern times name steps.
#include <string_view>

namespace edgelog::text {

// `fits(wanted, found)` compares a character of the pattern, other than *, with one of the name.
template <class Fits>
constexpr bool matches_wildcards(std::string_view pattern, std::string_view name, Fits fits) {
  // Most names fail at their last character.
  if (!pattern.empty() && pattern.back() != '*' && (name.empty() || !fits(pattern.back(), name.back()))) return false;
  std::size_t p = 0, n = 0, after_star = std::string_view::npos, star_took_to = 0;
  while (n < name.size()) {
    if (p < pattern.size() && pattern[p] == '*') {
      after_star = ++p;
      star_took_to = n;
    } else if (p < pattern.size() && fits(pattern[p], name[n])) {
      ++p;
      ++n;
    } else if (after_star != std::string_view::npos) {
      p = after_star;
      n = ++star_took_to;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', p) == std::string_view::npos;
}

constexpr bool matches_wildcards(std::string_view pattern, std::string_view name) {
  return matches_wildcards(pattern, name, [](char wanted, char found) { return wanted == found; });
}

}  // namespace edgelog::text
