#pragma once
// The one rule by which objects leave the bucket, whether they expired, were merged, or were uploaded in vain. It needs
// no clock, and holds for any committed state however old, so a deposed controller may go on sweeping. Pure functions.
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/tier/keys.h"

namespace edgelog::broker::tier {

// Committed metadata from which no restore will go back: that of a backup which is whole in the bucket (T5).
struct Baseline {
  Offset metadata_end;  // it has all records below
  Tiers tiers;
  std::string generation;
  // Earlier generations that this cluster has taken over. Nobody writes there any more.
  std::vector<std::string> inherited = {};
};

// `named`: the keys of the baseline's manifest of that partition, and of all that it names.
bool is_garbage(const Baseline& baseline, const std::set<std::string>& named, const std::string& key);

}  // namespace edgelog::broker::tier
