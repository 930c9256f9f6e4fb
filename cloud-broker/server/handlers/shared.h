#pragma once
// What several handlers do in the same way.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/server/world.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

// Whether this broker decides about topics.
inline bool controls(const World& world) {
  return world.cluster.leading(world.metadata.partition().id()) == Leading::yes;
}

// All that may be given replicas, reachable or not.
inline std::vector<NodeId> brokers_of(const World& world) {
  const std::vector<NodeId> nodes = world.controller.staying();
  return nodes.empty() ? std::vector<NodeId>{world.settings.node} : nodes;
}

// Of a partition that this broker does not keep: another one does, or none.
inline wire::ErrorCode absent(const World& world, const std::string& topic, PartitionIndex index) {
  const Topic* const known = world.controller.find(topic);
  return known != nullptr && index.value() >= 0 && index.value() < known->partitions
             ? wire::ErrorCode::not_leader_or_follower
             : wire::ErrorCode::unknown_topic_or_partition;
}

// Whether this broker may answer for the partition. `shows`: its data, and not only that something may be appended.
inline wire::ErrorCode check_leading(const World& world, const Partition& partition, bool shows = true) {
  switch (world.cluster.leading(partition.id())) {
    case Leading::yes: return wire::ErrorCode::none;
    case Leading::starting: return shows ? wire::ErrorCode::offset_not_available : wire::ErrorCode::none;
    case Leading::no: break;
  }
  return wire::ErrorCode::not_leader_or_follower;
}

// KIP-320: a client says under which leader epoch it knows a partition. -1: it does not; less is an old one.
inline wire::ErrorCode check_leader_epoch(const World& world, const Partition& partition, LeaderEpoch claimed) {
  if (const wire::ErrorCode error = check_leading(world, partition); error != wire::ErrorCode::none) return error;
  if (claimed.value() == -1 || claimed == partition.leader_epoch()) return wire::ErrorCode::none;
  return claimed < partition.leader_epoch() ? wire::ErrorCode::fenced_leader_epoch
                                            : wire::ErrorCode::unknown_leader_epoch;
}

// Bits of KIP-430 for whoever may do everything. The rules narrow them for others.
inline constexpr std::int32_t topic_operations =
    1 << 3 | 1 << 4 | 1 << 5 | 1 << 6 | 1 << 7 | 1 << 8 | 1 << 10 | 1 << 11;
inline constexpr std::int32_t cluster_operations = 1 << 5 | 1 << 7 | 1 << 8 | 1 << 9 | 1 << 10 | 1 << 11 | 1 << 12;
inline constexpr std::int32_t group_operations = 1 << 3 | 1 << 6 | 1 << 8;

// What one response may hold at most where a small request could ask for much, by naming one thing many times:
// bytes, resources, partitions. What goes beyond is answered with an error.
inline constexpr std::size_t response_bytes_max = 64 << 20;
inline constexpr std::size_t response_resources_max = 20'000;
inline constexpr std::size_t response_partitions_max = 400'000;

// A broker with the address of the client's listener; nothing if it is unreachable or lacks that listener. One that
// listens on all addresses and was given no name is reached where the client reached it.
inline std::optional<Member> seen_by(const World& world, const Context& context, std::optional<Member> member) {
  if (!member) return std::nullopt;
  if (const std::string& name = context.caller->listener; !name.empty()) {
    const auto address = std::ranges::find(member->listeners, name, &Advertised::listener);
    if (address == member->listeners.end()) return std::nullopt;
    member->host = address->host;
    member->port = address->port;
  }
  if (member->host.empty()) member->host = world.replies.local_host(context);
  return member->port != 0 ? member : std::nullopt;
}

inline std::vector<Member> members_seen_by(const World& world, const Context& context) {
  std::vector<Member> seen;
  for (Member& each : world.cluster.members())
    if (auto member = seen_by(world, context, std::move(each))) seen.push_back(std::move(*member));
  return seen;
}

// Every broker passes requests on to the controller, so another one stands in where that lacks the client's listener.
inline NodeId controller_among(const World& world, const std::vector<Member>& seen) {
  const NodeId controller = world.cluster.leader(world.metadata.partition().id()).node;
  const bool hidden = world.cluster.member(controller) && std::ranges::count(seen, controller, &Member::node) == 0;
  return hidden && !seen.empty() ? seen.front().node : controller;
}

// A message for people. What it quotes came from the client, so it is cut: a string of the protocol has a limit.
inline std::optional<std::string> text_or_null(std::string text) {
  constexpr std::size_t message_max = 1000;
  if (text.size() > message_max) text.resize(message_max);
  return text.empty() ? std::nullopt : std::optional<std::string>(std::move(text));
}

}  // namespace edgelog::broker
