#include "cloud-broker/server/handlers/state_digests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "cloud-broker/server/handlers/hidden_fences.h"
#include "cloud-broker/server/handlers/shared.h"
#include "common/base/hash.h"
#include "common/wire/digest_states.h"

namespace edgelog::broker {

namespace {

// Each step is a bijection, so a change of one number always shows.
struct StateDigest {
  std::uint64_t value = 0;

  void add(std::int64_t number) {
    value = (value ^ static_cast<std::uint64_t>(number)) * 0x9e3779b97f4a7c15;
    value = (value ^ (value >> 32)) + 1;
  }
  void add_text(std::string_view text) { add(static_cast<std::int64_t>(fnv1a(text))); }
};

void digest_member(StateDigest& digest, const Member& member) {
  digest.add(member.node.value());
  digest.add_text(member.host);
  digest.add(member.port);
  for (const Advertised& each : member.listeners) {
    digest.add_text(each.host);
    digest.add(each.port);
  }
}

// False: a partition lacks a leader, or a replica is behind.
bool digest_leaders(StateDigest& digest, const World& world, const Topic& topic) {
  for (std::int32_t index = 0; const std::vector<NodeId>& replicas : topic.replicas) {
    const PartitionId partition{topic.id, PartitionIndex{index++}};
    const Leader leader = world.cluster.leader(partition);
    const auto is_in_sync = [&](NodeId node) { return world.cluster.in_sync(partition, node); };
    if (leader.node.value() < 0 || !std::ranges::all_of(replicas, is_in_sync)) return false;
    digest.add(leader.node.value());
    digest.add(leader.epoch.value());
  }
  return true;
}

bool is_lone_broker(const World& world) { return world.settings.controller.nodes.empty(); }

std::string metadata_digest(const World& world) {
  const std::vector<Member> members = world.cluster.members();
  // This may be the broker that is cut off. It then refuses Metadata, which sends the client to another one.
  if (members.size() < brokers_of(world).size()) return "";
  StateDigest digest;
  // After a restore, the same offset of the metadata may stand for other topics.
  digest.add_text(as_text(world.store.identity().directory));
  digest.add(world.store.identity().epoch.value());
  const Partition& metadata = world.metadata.partition();
  digest.add(metadata.committed().value());
  digest.add(metadata.end().value());
  digest.add(world.cluster.leader(metadata.id()).node.value());
  for (const Member& member : members) digest_member(digest, member);
  // A lone broker leads each partition that it has, unless that is damaged.
  digest.add(world.store.metrics().partitions.value());
  digest.add(world.store.metrics().damaged_partitions.value());
  if (!is_lone_broker(world))
    for (const auto& [name, topic] : world.controller.topics())
      if (!digest_leaders(digest, world, topic)) return "";
  return fmt::format("{:x}", digest.value);
}

// Once all that was appended is committed, an offset moves only with a new round of the store, or by damage.
std::string round_stamp(const Store& store) {
  return fmt::format("{}-{}-{}", store.identity().epoch.value(), store.metrics().rounds.value(),
                     store.metrics().damaged_partitions.value());
}

void digest_offsets(StateDigest& digest, const World& world, Partition& partition) {
  const bool leads = is_lone_broker(world) || world.cluster.leading(partition.id()) == Leading::yes;
  if (!leads || !partition.damage().empty()) return digest.add(-1);
  for (const Offset offset :
       {partition.committed(), partition.last_stable(), partition.log_start(), visible_start(partition, {})})
    digest.add(offset.value());
}

std::string offset_digests(const World& world, std::string_view last_stamp) {
  const std::string stamp = round_stamp(world.store);
  if (stamp == last_stamp) return stamp;
  std::array<StateDigest, wire::digest_groups> digests{};
  bool is_settled = true;
  for (Partition* const partition : world.store.all()) {
    digest_offsets(digests.at(wire::digest_group(partition->id().topic)), world, *partition);
    if (partition->committed() != partition->end()) is_settled = false;
  }
  std::string text = is_settled ? stamp : "";
  for (const StateDigest& digest : digests) fmt::format_to(std::back_inserter(text), ",{:x}", digest.value);
  return text;
}

}  // namespace

std::optional<std::string> digest_state(const World& world, std::string_view name) {
  if (name == wire::metadata_digest_state) return metadata_digest(world);
  if (name.starts_with(wire::offset_digests_state))
    return offset_digests(world, name.substr(wire::offset_digests_state.size()));
  return std::nullopt;
}

}  // namespace edgelog::broker
