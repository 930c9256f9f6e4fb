#pragma once
// What a restore has found in the bucket. drivers/survey.h fills it, and plan.h decides by it.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/restore/generations.h"
#include "cloud-broker/tier/manifest.h"
#include "cloud-broker/tier/snapshot.h"

namespace edgelog::restore {

namespace tier = broker::tier;

// Offsets whose object is missing or damaged.
struct Loss {
  Offset base, end;
  std::string why;
};
using Losses = std::vector<Loss>;

// A partition's newest intact manifest.
struct History {
  broker::Tier tier;
  tier::Manifest manifest;
  Buffer producers = {};    // A snapshot as of the manifest's end, or empty.
  std::string damage = {};  // Why no manifest is left. A stand-in has taken its place.
  std::string producers_damage = {};
  Losses losses = {};
  Offset settled_end{0};  // A backup file proves the transactions that were committed below this offset.
};
using Histories = std::map<broker::TierKey, History>;

struct Findings {
  std::string url;
  std::vector<FoundGeneration> generations = {};
  FoundGeneration timeline = {};  // the one to continue
  tier::Snapshot metadata = {};   // of its newest intact backup, if it has one
  Histories newest = {};          // of that timeline
  Histories of_file = {};         // of the generation that wrote the backup file, if another has taken that over
  Histories unknown = {};         // of partitions that no metadata names
};

std::string partition_name(const broker::Controller& controller, const broker::TierKey& partition);  // "doors-3"

}  // namespace edgelog::restore
