#include "cloud-broker/server/tiering/tier_folders.h"

#include <vector>

#include "cloud-broker/tier/keys.h"
#include "common/wire/features.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t folder_changes_max = 1'000;  // of one turn
}  // namespace

bool TierFolders::controls() const { return world_.cluster.leading(world_.metadata.partition().id()) == Leading::yes; }

TierFolders::Use TierFolders::use_of(const Topic& topic) {
  if (wants_tiering(topic.config)) return Use::history;
  return config_holds(topic.config, "cleanup.policy", "compact") ? Use::copy : Use::none;
}

void TierFolders::align(bool works, const std::string& generation, WallMillis wall) {
  if (!controls()) {
    aligned_at_ = Offset{-1};
    return obstacle_.clear();
  }
  if (world_.metadata.partition().end() == aligned_at_) return;
  obstacle_.clear();
  if (close_unused(wall) && works && open_missing(generation, wall)) aligned_at_ = world_.metadata.partition().end();
}

bool TierFolders::close_unused(WallMillis wall) {
  std::vector<TierKey> unused;
  for (const auto& [partition, tier] : world_.controller.tiers()) {
    const Topic* const topic = world_.controller.find(partition.first);
    const bool is_used = topic != nullptr && use_of(*topic) == (tier.whole ? Use::copy : Use::history);
    if (!is_used && unused.size() < folder_changes_max) unused.push_back(partition);
  }
  for (const TierKey& partition : unused)
    if (!world_.metadata.record(TierRecord{partition, std::nullopt}, wall)) return false;
  return unused.size() < folder_changes_max;
}

// Compacted topics are copied only once some topic is tiered, so that a bucket alone does not end a rollback.
bool TierFolders::open_missing(const std::string& generation, WallMillis wall) {
  const Controller& controller = world_.controller;
  const auto tiered =
      std::ranges::find_if(controller.topics(), [](const auto& each) { return wants_tiering(each.second.config); });
  if (tiered != controller.topics().end()) {
    if (const Status enabled = gate_.enable(wire::tiered_feature, wall); !enabled) {
      obstacle_ = "Topic " + tiered->first + " is not tiered yet: " + enabled.error().what + ".";
      return false;
    }
  }
  if (!controller.features().contains(wire::tiered_feature)) return true;
  if (generation.empty()) return false;  // The feature makes the controller begin one.
  std::size_t opened = 0;
  for (const auto& [name, topic] : controller.topics()) {
    const Use use = use_of(topic);
    for (std::int32_t index = 0; index < topic.partitions && use != Use::none; ++index) {
      const TierKey partition{topic.id, PartitionIndex{index}};
      if (controller.tiers().contains(partition)) continue;
      const Tier fresh{tier::folder_name(generation, partition, world_.metadata.partition().end()), use == Use::copy};
      if (++opened > folder_changes_max || !world_.metadata.record(TierRecord{partition, fresh}, wall)) return false;
    }
  }
  return true;
}

// A refusal needs no answer: the leader sees another version in the metadata, or reports again.
void TierFolders::commit(const PartitionId& partition, const Tier& next, WallMillis wall) {
  const TierKey key{partition.topic, partition.index};
  if (!controls() || !follows(world_.controller.tiers(), key, next)) return;
  const bool was_aligned = world_.metadata.partition().end() == aligned_at_;
  if (world_.metadata.record(TierRecord{key, next}, wall) && was_aligned)
    aligned_at_ = world_.metadata.partition().end();
}

}  // namespace edgelog::broker
