#include "edge-agent/mapping/topic_filters.h"

#include <algorithm>
#include <string_view>

#include "common/text/utf8.h"

namespace edgelog::agent {

// MQTT 5, 4.7: "a/#" is for "a" as well, and a wildcard at the
// front for no topic with '$'.
bool filter_covers(std::string_view wide, std::string_view narrow) {
  if (narrow.starts_with('$') && !wide.starts_with('$')) return false;
  while (true) {
    const std::string_view w = wide.substr(0, wide.find('/')), n = narrow.substr(0, narrow.find('/'));
    if (w == "#") return true;
    if (n == "#" || (w != n && w != "+")) return false;
    const std::string_view behind = wide.substr(w.size());
    if (n.size() == narrow.size()) return behind.empty() || behind == "/#";
    if (behind.empty()) return false;
    wide = behind.substr(1);
    narrow.remove_prefix(n.size() + 1);
  }
}

// MQTT 5, 4.7: a wildcard stands for whole levels, '#' for the last ones.
bool valid_filter(std::string_view filter) {
  if (filter.empty() || filter.size() > 65'535 || !text::is_utf8(filter) || filter.find('\0') != std::string_view::npos)
    return false;
  for (std::size_t at = 0; at < filter.size(); ++at) {
    const bool first = at == 0 || filter[at - 1] == '/', last = at + 1 == filter.size();
    if (filter[at] == '#' && (!first || !last)) return false;
    if (filter[at] == '+' && (!first || (!last && filter[at + 1] != '/'))) return false;
  }
  return true;
}

std::vector<std::string> without_covered(const std::vector<std::string>& filters) {
  std::vector<std::string> kept;
  for (const std::string& filter : filters) {
    if (std::any_of(kept.begin(), kept.end(), [&](const auto& other) { return filter_covers(other, filter); }))
      continue;
    std::erase_if(kept, [&](const auto& other) { return filter_covers(filter, other); });
    kept.push_back(filter);
  }
  return kept;
}

}  // namespace edgelog::agent
