#include "cloud-broker/server/tiering/tier_folders.h"

#include <algorithm>
#include <map>
#include <vector>

#include "cloud-broker/tier/inheritance.h"
#include "cloud-broker/tier/keys.h"
#include "common/base/log.h"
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
    aligned_at_ = closed_at_ = Offset{-1};
    return obstacle_.clear();
  }
  if (world_.metadata.partition().end() == aligned_at_) return;
  obstacle_.clear();
  if (close_unused(wall) && works && open_missing(generation, wall)) aligned_at_ = world_.metadata.partition().end();
}

bool TierFolders::is_used(const TierKey& partition, const Tier& tier) const {
  const Topic* const topic = world_.controller.find(partition.first);
  return topic != nullptr && use_of(*topic) == (tier.whole ? Use::copy : Use::history);
}

bool TierFolders::close_unused(WallMillis wall) {
  if (world_.metadata.partition().end() == closed_at_) return true;
  if (!controls()) return false;
  std::map<Uuid, std::vector<Aside::Part>> unused;
  for (const auto& [partition, tier] : world_.controller.tiers())
    if (!is_used(partition, tier)) unused[partition.first].push_back({partition.second, tier});
  std::size_t closed = 0;
  for (const auto& [topic, parts] : unused) {
    const bool is_deleted = world_.controller.find(topic) == nullptr;
    // A topic that is no longer compacted still has on its disks all that its copy held.
    if ((is_deleted || !parts.front().tier.whole) &&
        !set_aside(topic, parts, is_deleted ? Aside::Cause::deleted : Aside::Cause::tiering_off, wall))
      return false;
    for (const Aside::Part& part : parts)
      if (++closed > folder_changes_max || !world_.metadata.record(TierRecord{{topic, part.index}, std::nullopt}, wall))
        return false;
  }
  closed_at_ = world_.metadata.partition().end();
  return true;
}

// False: the record could not be written.
bool TierFolders::set_aside(const Uuid& topic, std::vector<Aside::Part> parts, Aside::Cause cause, WallMillis wall) {
  std::erase_if(parts, [](const Aside::Part& part) { return part.tier.manifest.empty(); });
  // The bucket follows DeleteRecords only with the next manifest.
  for (Aside::Part& part : parts)
    if (const Partition* const replica = world_.store.find({topic, part.index}); replica && replica->damage().empty())
      part.tier.start = std::clamp(replica->log_start(), part.tier.start, part.tier.end);
  const Topic* const known = world_.controller.find_even_deleted(topic);
  Aside aside{topic, tier::unknown_topic_name(topic), 0, {{"retention.ms", "-1"}}, cause, wall, std::move(parts)};
  if (aside.events() == 0 || (known != nullptr && world_.controller.is_internal(known->name))) return true;
  const Tier& first = aside.parts.front().tier;
  // A step that was interrupted has set it aside already, or an undelete has not got as far as its topic.
  const auto is_first = [&first](const Aside::Part& part) { return part.tier.manifest == first.manifest; };
  for (const auto& [id, other] : world_.controller.asides())
    if ((other.cause == cause || known == nullptr) && std::ranges::any_of(other.parts, is_first)) return true;
  aside.partitions = known != nullptr ? known->partitions : aside.parts.back().index.value() + 1;
  if (known != nullptr) {
    aside.name = known->name;
    aside.config = known->config;
  }
  LOG(info, "{} events of {} are set aside in the bucket; see `edgelog topic list --deleted`", aside.events(),
      aside.name);
  return static_cast<bool>(world_.metadata.record(AsideRecord{aside_id(first.folder + first.manifest), aside}, wall));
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
  Tier latest = world_.controller.tiers().at(key);
  if (!is_used(key, latest)) return;
  const Offset before = world_.metadata.partition().end();
  if (next.end < latest.end) {  // A recovery has lost these records, and others are taking their offsets.
    if (!latest.whole) latest.start = std::max(latest.start, next.end);
    if (!set_aside(partition.topic, {{partition.index, latest}}, Aside::Cause::recovery, wall)) return;
  }
  if (!world_.metadata.record(TierRecord{key, next}, wall)) return;
  for (Offset* const settled : {&aligned_at_, &closed_at_})
    if (*settled == before) *settled = world_.metadata.partition().end();
}

}  // namespace edgelog::broker
