#pragma once
// What `__consumer_offsets` holds of groups of the consumer protocol (KIP-848). Each part has a key of its own, so a
// step writes only what it changes. The keys and values are Kafka's; docs/internals/formats.md, "Groups".
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"

namespace edgelog::broker::group {

struct TopicPartition {
  Uuid topic;
  PartitionIndex index;
  auto operator<=>(const TopicPartition&) const = default;
};
using Partitions = std::set<TopicPartition>;
using Grants = std::map<TopicPartition, std::int32_t>;  // each with the member's epoch when it was granted

// What a heartbeat says in place of an epoch. A static member that pauses keeps its partitions for its session.
inline constexpr std::int32_t joining_epoch = 0, leaving_epoch = -1, pausing_epoch = -2;

// Rises when members, their subscriptions or the partitions of their topics change.
struct GroupEpoch {
  std::int32_t epoch = 0;
  bool operator==(const GroupEpoch&) const = default;
};

// The group epoch for which the targets were computed.
struct TargetEpoch {
  std::int32_t epoch = 0;
  bool operator==(const TargetEpoch&) const = default;
};

// An assignor that a classic member supports, with its subscription.
struct Protocol {
  std::string name;
  Buffer metadata;
  bool operator==(const Protocol&) const = default;
};

// What a member of the classic protocol said in its last JoinGroup.
struct ClassicClient {
  std::int32_t session_timeout_ms = 0;
  std::vector<Protocol> protocols;  // at least one, most preferred first
  bool operator==(const ClassicClient&) const = default;

  const Protocol* find(const std::string& name) const {
    for (const Protocol& each : protocols)
      if (each.name == name) return &each;
    return nullptr;
  }
};

struct Subscription {
  std::optional<std::string> instance_id = {}, rack = {};
  std::string client_id = {}, client_host = {};
  std::vector<std::string> topics = {};  // sorted
  std::string pattern = {};              // empty: none
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor = {};
  std::optional<ClassicClient> classic = {};  // set for a guest: a member that speaks the classic protocol
  bool operator==(const Subscription&) const = default;
};

// What the assignor wants a member to have.
struct Target {
  Partitions partitions;
  bool operator==(const Target&) const = default;
};

// What a member may be reading: what it was assigned, and what it has yet to give up.
struct Ownership {
  std::int32_t epoch = joining_epoch;
  std::int32_t previous_epoch = joining_epoch;  // what it still says if our response was lost
  Grants assigned, revoking;
  bool operator==(const Ownership&) const = default;
};

template <class Value>
struct ConsumerRecord {
  std::string group, member;   // the member is empty for the two epochs
  std::optional<Value> value;  // none: a tombstone
  bool operator==(const ConsumerRecord&) const = default;
};

}  // namespace edgelog::broker::group
