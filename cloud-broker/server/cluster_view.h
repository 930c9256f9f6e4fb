#pragma once
// Which brokers there are and who leads which partition, as handlers and coordinators see it. cloud-broker/cluster
// answers where brokers form a cluster; a broker that is alone leads everything. Shard thread only.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/partition/store.h"
#include "cloud-broker/server/settings.h"
#include "common/base/ids.h"

namespace edgelog::broker {

struct Member {
  NodeId node;
  std::string host;       // as the clients of `listen` reach it
  std::int32_t port = 0;  // 0: it has no `listen`
  std::vector<Advertised> listeners = {};
};

// Of this broker for a partition. `starting`: it was elected, and may not show data yet, since it does not know what is
// committed; that takes a few milliseconds. Clients get OFFSET_NOT_AVAILABLE(78) or, of a coordinator,
// COORDINATOR_LOAD_IN_PROGRESS(14).
enum class Leading : unsigned char { no, starting, yes };

struct Leader {
  NodeId node{-1};  // -1: there is none now, or it is not known
  LeaderEpoch epoch{-1};
};

class ClusterView {
 public:
  virtual ~ClusterView() = default;
  // Those that can be reached, this one included.
  virtual std::vector<Member> members() const = 0;
  // Those that were members until some seconds ago.
  virtual std::vector<Member> departed() const { return {}; }
  virtual std::optional<Member> member(NodeId node) const = 0;
  virtual Leading leading(const PartitionId& partition) const = 0;
  virtual Leader leader(const PartitionId& partition) const = 0;
  // False where the leader reports that this replica is behind.
  virtual bool in_sync(const PartitionId& partition, NodeId replica) const = 0;
  // Where a follower's log ends, which only the leader knows; otherwise -1.
  virtual Offset follower_end(const PartitionId& partition, NodeId follower) const = 0;
};

class LoneBroker final : public ClusterView {
 public:
  // Both outlive it.
  LoneBroker(const BrokerSettings& settings, Store& store) : settings_(settings), store_(store) {}
  std::vector<Member> members() const override;
  std::optional<Member> member(NodeId node) const override;
  Leading leading(const PartitionId& partition) const override;
  Leader leader(const PartitionId& partition) const override;
  bool in_sync(const PartitionId&, NodeId) const override { return true; }
  Offset follower_end(const PartitionId&, NodeId) const override { return Offset{-1}; }

 private:
  const BrokerSettings& settings_;
  Store& store_;
};

}  // namespace edgelog::broker
