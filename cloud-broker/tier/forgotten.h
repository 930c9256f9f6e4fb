#pragma once
// History that only the bucket knows, because the cluster's metadata has gone back to a time before it (T9). Pure.
#include "cloud-broker/controller/controller.h"

namespace edgelog::broker::tier {

// Whether the metadata knows neither a folder of this partition nor history of its topic that was set aside.
inline bool is_forgotten(const Controller& metadata, const TierKey& partition) {
  if (metadata.tiers().contains(partition)) return false;
  for (const auto& [id, aside] : metadata.asides())
    if (aside.topic == partition.first) return false;
  return true;
}

}  // namespace edgelog::broker::tier
