#pragma once
// Chooses the timeline to restore among the generations of a bucket. Pure.
#include <string>
#include <vector>

#include "cloud-broker/tier/backup.h"

namespace edgelog::restore {

struct FoundGeneration {
  std::string name;
  std::optional<broker::tier::Backup> backup = {};  // its newest intact one
  std::string damage = {};                          // why a newer one cannot be read
  broker::tier::BackupListing listing = {};
};

// The generation of the cluster that was in use last. It refuses to guess between two that may both have been.
Result<FoundGeneration> choose_generation(const std::vector<FoundGeneration>& all, const std::string& wanted);
// Of `name` and those that have taken it over, the last one; null if the bucket does not have `name`.
const FoundGeneration* successor_of(const std::vector<FoundGeneration>& all, const std::string& name);

// Adds what must stop, and may be swept, when `generation` takes over: all that have taken over one of its ancestors,
// or have forked from one.
void borrow_heirs(broker::tier::Generation& generation, const std::vector<FoundGeneration>& all);

}  // namespace edgelog::restore
