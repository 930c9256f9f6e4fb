#pragma once
// A Shelly may publish under any prefix, but an input's default filters bring only those of one level and those below
// shellies/. This finds the others, and the filters for them. Pure.
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

// The prefix of the Shelly that this message comes from, or nothing. A detector sleeps for hours, so its retained
// `online` has to suffice.
std::string_view find_shelly_prefix(std::string_view topic, std::string_view payload);

bool covers_shelly(const std::vector<std::string>& filters, std::string_view prefix);

// `filters`, and further ones for these prefixes and their neighbours, such as floor1/+ for floor1/kitchen.
std::vector<std::string> with_shelly_prefixes(std::vector<std::string> filters, const std::set<std::string>& prefixes);

}  // namespace edgelog::agent
