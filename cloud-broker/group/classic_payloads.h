#pragma once
// The subscriptions and assignments that consumers of the classic protocol exchange through their coordinator (Kafka's
// ConsumerProtocolSubscription and ConsumerProtocolAssignment). A classic group only passes these bytes on. A group
// with members of both protocols has to read and write them.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/group/consumer_types.h"

namespace edgelog::broker::group {

struct NamedPartitions {
  std::string topic;
  std::vector<PartitionIndex> indexes;
  static void describe(auto& v, auto& m) {
    v.field(m.topic);
    v.field(m.indexes);
  }
};

struct ClassicSubscription {
  std::vector<std::string> topics;     // sorted
  std::vector<NamedPartitions> owned;  // empty for an eager member, which gives up everything before it joins
  std::optional<std::string> rack;
};

// These two return nothing if the broker's assignors cannot stand in for the member's own: the bytes are malformed, or
// they carry data for a custom assignor, such as that of Kafka Streams.
std::optional<ClassicSubscription> read_subscription(const Protocol& protocol);
std::optional<std::vector<NamedPartitions>> read_assignment(const std::string& assignor, Bytes bytes);

// In the version of the member's subscription. Partitions of unknown topics are left out.
Buffer write_assignment(const Protocol& protocol, const Grants& assigned, const TopicDirectory& directory);

struct ResolvedPartitions {
  Partitions partitions;
  bool complete = true;  // false: the directory lacks some, because it is behind or their topic was deleted
};
ResolvedPartitions resolve(const std::vector<NamedPartitions>& named, const TopicDirectory& directory);

}  // namespace edgelog::broker::group
