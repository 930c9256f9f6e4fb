#include "cloud-broker/tier/timeline.h"

#include <algorithm>
#include <set>

#include "cloud-broker/tier/edits.h"
#include "cloud-broker/tier/keys.h"

namespace edgelog::broker::tier {
namespace {

std::string without_spare(const std::string& key) {
  const std::string ending = spare_key("");
  return key.ends_with(ending) ? key.substr(0, key.size() - ending.size()) : key;
}

Offset end_of_epoch(Timeline timeline, std::size_t index) {
  return index + 1 < timeline.epochs.size() ? std::min(timeline.end, timeline.epochs[index + 1].start) : timeline.end;
}

}  // namespace

std::string partition_prefix(std::string_view generation, const TierKey& partition) {
  const std::string folder = folder_name(generation, partition, Offset{0});
  return folder.substr(0, folder.rfind('-') + 1);
}

std::string folder_of(std::string_view key) { return std::string(key.substr(0, key.rfind('/') + 1)); }

std::string generation_of(std::string_view key) { return std::string(key.substr(0, key.find('/'))); }

std::vector<std::string> manifests_after(std::span<const std::string> keys, std::int64_t version) {
  std::set<std::pair<std::int64_t, std::string>, std::greater<>> found;
  for (const std::string& key : keys) {
    std::string manifest = without_spare(key);
    const auto parsed = manifest.ends_with(".manifest") ? parse_key(manifest) : std::nullopt;
    if (parsed && parsed->version > version) found.emplace(parsed->version, std::move(manifest));
  }
  std::vector<std::string> sorted;
  for (const auto& each : found) sorted.push_back(each.second);
  return sorted;
}

std::map<std::string, std::vector<std::string>> manifests_by_folder(std::span<const std::string> keys) {
  std::map<std::string, std::vector<std::string>> folders;
  for (const std::string& manifest : manifests_after(keys, -1)) folders[folder_of(manifest)].push_back(manifest);
  return folders;
}

Tier tier_of(const Manifest& manifest, bool whole) {
  const auto parsed = parse_key(manifest.key);
  ASSERT(parsed.has_value());
  const LeaderEpoch epoch = manifest.epochs.empty() ? LeaderEpoch{-1} : manifest.epochs.back().epoch;
  return successor({parsed->folder, whole, parsed->version - 1}, manifest, epoch);
}

Tier tier_from(const Tier& tier, Manifest manifest, Offset start) {
  drop_below(manifest, std::min(start, manifest.end));
  Tier rest = successor(tier, manifest, tier.epoch);
  rest.version = tier.version;
  return rest;
}

Offset common_end(Timeline one, Timeline other) {
  Offset end{0};
  for (std::size_t index = 0; index < one.epochs.size(); ++index) {
    const auto same = std::ranges::find(other.epochs, one.epochs[index].epoch, &disklog::EpochStart::epoch);
    if (same == other.epochs.end()) continue;
    const auto other_index = static_cast<std::size_t>(same - other.epochs.begin());
    end = std::max(end, std::min(end_of_epoch(one, index), end_of_epoch(other, other_index)));
  }
  return end;
}

}  // namespace edgelog::broker::tier
