#include "cloud-broker/tier/garbage.h"

#include <algorithm>

namespace edgelog::broker::tier {

bool is_garbage(const Baseline& baseline, const std::set<std::string>& named, const std::string& key) {
  const auto parsed = parse_key(key);
  if (!parsed || named.contains(key)) return false;
  if (parsed->generation != baseline.generation) return std::ranges::count(baseline.inherited, parsed->generation) > 0;
  const auto tier = baseline.tiers.find(parsed->partition);
  // Its folder was closed, unless it was opened after the baseline.
  if (tier == baseline.tiers.end() || tier->second.folder != parsed->folder)
    return parsed->birth < baseline.metadata_end;
  // Only the manifest of its own version can be the first to name it.
  return parsed->version <= tier->second.version;
}

}  // namespace edgelog::broker::tier
