#include "cloud-broker/tier/inheritance.h"

#include <algorithm>
#include <set>

#include "cloud-broker/log/names.h"
#include "cloud-broker/tier/keys.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker::tier {
namespace {

Aside empty_aside(const Earlier& earlier, const Controller& heir, const Uuid& id, WallMillis wall) {
  const Topic* topic = earlier.metadata.controller.find_even_deleted(id);
  if (topic == nullptr) topic = heir.find(id);
  if (topic != nullptr) return {id, topic->name, topic->partitions, topic->config, Aside::Cause::take_over, wall};
  const std::string name = id == wire::transaction_topic_id ? transaction_topic : unknown_topic_name(id);
  return {id, name, 0, {{"retention.ms", "-1"}}, Aside::Cause::take_over, wall};
}

}  // namespace

bool was_closed(const Earlier& earlier, const std::string& key) {
  const auto parsed = parse_key(key);
  if (!parsed) return true;
  const Tiers& tiers = earlier.metadata.controller.tiers();
  const auto tier = tiers.find(parsed->partition);
  return (tier == tiers.end() || tier->second.folder != parsed->folder) && parsed->birth < earlier.metadata_end;
}

Offset first_unshared(const Manifest& theirs, const Heir& heir) {
  const Timeline their_timeline{theirs.epochs, theirs.end};
  Offset shared{0};
  if (heir.manifest) shared = common_end(their_timeline, {heir.manifest->epochs, heir.manifest->end});
  if (heir.replica && !heir.forked) shared = std::max(shared, common_end(their_timeline, *heir.replica));
  if (heir.manifest && heir.forked) {
    std::set<std::string> own;
    for (const Entry& entry : heir.manifest->entries) own.insert(entry.key);
    const auto other = std::ranges::find_if(theirs.entries, [&](const Entry& entry) {
      return entry.end > heir.manifest->start && !own.contains(entry.key);
    });
    if (other != theirs.entries.end()) shared = std::min(shared, other->base);
  }
  return std::clamp(shared, theirs.start, theirs.end);
}

std::vector<AsideRecord> asides_of(const Earlier& earlier, const std::vector<Inherited>& partitions,
                                   const Controller& heir, WallMillis wall) {
  Asides asides;
  for (const auto& [manifest, unshared] : partitions) {
    const TierKey partition = parse_key(manifest.key)->partition;
    std::string id = aside_id(earlier.name + disklog::hex(partition.first));
    const auto has_partition = [&](const Aside& aside) {
      return std::ranges::count(aside.parts, partition.second, &Aside::Part::index) > 0;
    };
    // Tiering was turned off and on again after the generation's last backup.
    if (asides.contains(id) && has_partition(asides.at(id))) id = aside_id(manifest.key);
    Aside& aside = asides.try_emplace(id, empty_aside(earlier, heir, partition.first, wall)).first->second;
    const bool whole = config_holds(aside.config, "cleanup.policy", "compact") || heir.is_internal(aside.name);
    // A part of a compacted log is of no use. The internal logs are kept for a restore of that generation.
    const bool keeps_all = heir.is_internal(aside.name) || (whole && unshared < manifest.end);
    aside.partitions = std::max(aside.partitions, partition.second.value() + 1);
    aside.parts.push_back(
        {partition.second, tier_from(tier_of(manifest, whole), manifest, keeps_all ? manifest.start : unshared)});
  }
  for (const auto& [id, aside] : earlier.metadata.controller.asides())
    if (!aside.purged) asides.emplace(id, aside);
  std::vector<AsideRecord> records;
  for (auto& [id, aside] : asides)
    if (!heir.asides().contains(id)) records.push_back({id, std::move(aside)});
  return records;
}

std::string unknown_topic_name(const Uuid& id) { return "unknown-" + disklog::hex(id).substr(0, 8); }

}  // namespace edgelog::broker::tier
