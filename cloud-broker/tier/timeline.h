#pragma once
// Finds a partition's newest manifest in a listing, and compares two histories of one partition. Pure functions.
#include <map>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/tier/manifest.h"

namespace edgelog::broker::tier {

// Where the folders of a partition begin in a generation.
std::string partition_prefix(std::string_view generation, const TierKey& partition);
std::string folder_of(std::string_view key);
std::string generation_of(std::string_view key);

// The manifests among `keys` whose version is above `version`, the newest first. A spare counts as its manifest.
std::vector<std::string> manifests_after(std::span<const std::string> keys, std::int64_t version);
// The same for all versions, by folder.
std::map<std::string, std::vector<std::string>> manifests_by_folder(std::span<const std::string> keys);

// The record that commits a manifest which was found by listing.
Tier tier_of(const Manifest& manifest, bool whole);
// `tier`, whose manifest this is, without the records below `start`.
Tier tier_from(const Tier& tier, Manifest manifest, Offset start);

struct Timeline {
  std::span<const disklog::EpochStart> epochs;
  Offset end;
};
// Below the result both have the same records. An epoch has one leader, so two logs agree as far as both follow it.
Offset common_end(Timeline one, Timeline other);

}  // namespace edgelog::broker::tier
