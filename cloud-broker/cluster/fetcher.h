#pragma once
// The follower's side of replication. To each broker that leads something here a request for more is open, also while
// what came is made durable. Once it is, the next request acknowledges it (R2). Shard thread only.
#include <map>
#include <set>

#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/cluster/replicas.h"

namespace edgelog::broker::cluster {

struct FetcherMetrics {
  Counter bytes, truncations;
};

class Fetcher {
 public:
  struct Events {
    std::function<void(const PartitionId&)> old_copy;                     // it has to be deleted and made again
    std::function<void(NodeId leader, const PartitionId&)> contradicted;  // K21
    std::function<void()> turn_soon;
  };
  Fetcher(Store& store, Replicas& replicas, Peers& peers, Timer& timer, Events events)
      : store_(store), replicas_(replicas), peers_(peers), timer_(timer), events_(std::move(events)) {}

  void role_changed(const PartitionId& id, Replica& replica);
  void removed(const PartitionId& id);
  void start_flushed(const PartitionId& id);  // tells the leader
  void data_ready(NodeId peer);
  void data_lost(NodeId peer);
  void end_of_turn();  // sends what is to be asked
  void stop() { stopped_ = true; }
  Instant deadline() const;
  const FetcherMetrics& metrics() const { return metrics_; }

 private:
  struct Durable {
    LeaderEpoch epoch;  // in which it came
    LogPosition position;
  };
  struct Source {
    std::set<PartitionId> followed, due;            // due: the leader is to send what follows our position
    std::map<PartitionId, Instant> later;           // due then: it failed
    std::map<PartitionId, std::uint64_t> asked_in;  // the request that was due; answers to earlier ones do not count
    std::map<PartitionId, Durable> durable;         // to be acknowledged
    std::uint64_t requests = 0, open = 0;           // counts them; those without an answer
    std::uint64_t unsynced_bytes = 0;
    std::uint64_t connection = 0;  // counts them
    bool held = false;             // until what came with the last connection is durable
  };
  using Item = ReplicateResponse::Item;

  static void unfollow(Source& source, const PartitionId& id);
  NodeId source_of(const PartitionId& id) const;  // -1: none
  void ask(NodeId leader, Source& source);
  void add_due(Source& source, ReplicateRequest& request);
  void answered(NodeId leader, std::uint64_t connection, std::uint64_t number, const ReplicateResponse* response);
  void acknowledge(NodeId leader, std::map<PartitionId, Durable> came, std::uint64_t bytes);
  // Whether the answer to that request counts for the partition.
  static bool counts(Source& source, const PartitionId& id, std::uint64_t number);
  // True if something was appended, which is to be acknowledged.
  bool apply(NodeId leader, Source& source, const Item& item);
  bool append(Replica& replica, const Item& item);
  Duration pause() const;  // before what the disk refused is tried again
  void cut(const PartitionId& id, Replica& replica, const raft::Position& to);
  bool begin_again(const PartitionId& id, Offset base, Offset log_start);
  std::function<void()> cut_done(const PartitionId& id);

  Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  Timer& timer_;
  Events events_;
  std::map<NodeId, Source> sources_;
  FetcherMetrics metrics_;
  bool stopped_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
