#pragma once
// What the Kafka protocol tells about a log: nodes, topics and consumer groups. Plain values.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::ops {

// A figure that could not be learned. It is null in JSON, "-" in a table, and absent from the metrics.
inline constexpr int unknown = -1;

// Adds `part` if it is known.
template <class T>
void add_known(T& sum, T part) {
  if (part >= 0) sum = (sum < 0 ? 0 : sum) + part;
}

// The row of that name in a vector that is sorted by name, or null.
template <class Rows>
auto find_named(Rows& rows, std::string_view name) {
  const auto found = std::partition_point(rows.begin(), rows.end(), [&](const auto& row) { return row.name < name; });
  return found != rows.end() && found->name == name ? &*found : nullptr;
}

struct Node {
  NodeId id;
  std::string address;  // empty: it holds replicas, but the cluster does not list it
  bool online = false;
  std::int64_t leaders = 0, replicas = 0, in_sync = 0;
  std::int64_t log_bytes = unknown, disk_free_bytes = unknown;
  std::int64_t disk_full_in_ms = unknown;        // 0: it is full. Also unknown if that takes more than a year
  std::string membership = {};                   // member or leaving; empty: the log does not tell
  std::string limits = {};                       // those that have refused clients lately, in words
  std::vector<std::string> bucket_problem = {};  // sentences with cause and remedy
  std::string audit_problem = {};                // why entries are missing from the audit trail
  std::int64_t restored_ms = unknown;            // when it started on a copy of its users and rights
  std::vector<std::pair<std::string, std::int64_t>> expiring_groups = {};  // with the least time left, in ms
  std::string directory = {};                                              // of its log, on its own machine
};

struct Partition {
  PartitionIndex index;
  NodeId leader{unknown};
  std::vector<NodeId> replicas, in_sync;
  std::int64_t start = unknown, end = unknown, bytes = unknown;

  // Counted in offsets: includes fences, transaction markers and what compaction removed.
  std::int64_t events() const { return start < 0 || end < 0 ? unknown : end - start; }
  bool offline() const { return end < 0; }
  bool under_replicated() const { return in_sync.size() < replicas.size(); }
};

// Of a tiered topic. All are unknown for any other.
struct TierSizes {
  std::int64_t bytes = unknown, stored_bytes = unknown;        // of its batches in the bucket, and what they take there
  std::int64_t pending_bytes = unknown, pending_ms = unknown;  // what is not uploaded yet, and the age of the oldest
};

struct Topic {
  std::string name;
  Uuid id{};
  std::vector<Partition> partitions;    // by index
  std::string cleanup;                  // cleanup.policy; empty: the settings are unknown
  std::int64_t retention_ms = unknown;  // also -1 if unlimited
  double events_per_s = unknown;
  std::vector<std::string> groups;
  std::int64_t overdue = 0;  // events past their retention, which stay because a stop or a restore did not count
  TierSizes tier = {};
  std::int64_t unerased = 0;  // At most so many copies of deleted events are still in the brokers' files.

  bool internal() const { return name.starts_with("__") || name.starts_with("edgelog."); }
  std::int64_t replicas() const { return partitions.empty() ? 0 : std::ssize(partitions[0].replicas); }
  // Of a field or a method of Partition, over the partitions where it is known.
  std::int64_t sum(auto figure) const {
    std::int64_t total = unknown;
    for (const Partition& partition : partitions) add_known<std::int64_t>(total, std::invoke(figure, partition));
    return total;
  }
};

// Null if the topic or the partition is not among them.
template <class Topics>
auto find_partition(Topics& topics, std::string_view name, PartitionIndex index) {
  auto* topic = find_named(topics, name);
  const auto at = static_cast<std::size_t>(index.value());
  return topic && at < topic->partitions.size() ? &topic->partitions[at] : nullptr;
}

struct TopicSetting {
  std::string name, value;
  bool overridden = false;
};

struct Member {
  std::string id, client, host;
  std::int64_t partitions = 0;
  bool classic = true;  // its group.protocol; a group of the other protocol can have members of both
};

// A group's place in one partition.
struct Position {
  std::string topic;
  PartitionIndex partition;
  std::int64_t committed = unknown, end = unknown, lag = unknown;
  std::int64_t lag_ms = unknown;  // the age of the next unread event
  std::int64_t expired = 0;       // events that retention deleted before the group read them
  std::string member;
  std::string next_member = {};  // to which the partition is moving; only the consumer protocol tells
};

struct Group {
  std::string name;
  std::string state;  // stable, rebalancing, empty or unknown
  std::vector<Member> members;
  std::vector<Position> positions;  // by topic and partition
  std::vector<std::string> topics;
  std::int64_t lag = unknown, lag_ms = unknown, expired = 0;
  std::string_view trend = "steady";  // or growing, shrinking; only the console watches long enough to tell
  std::string type = "classic";       // the protocol of its members; or consumer (KIP-848), and on Apache Kafka others
  std::string assignor = {};          // empty: unknown
  bool of_gateways = false;           // by the protocol type that its present or last members joined with

  // Gateways and workers use groups without offsets, to share their work.
  bool internal() const {
    const auto committed = [](const Position& position) { return position.committed >= 0; };
    return name.starts_with("edgelog") && std::ranges::none_of(positions, committed);
  }
};

}  // namespace edgelog::ops
