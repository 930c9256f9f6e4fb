#pragma once
// The leader's side of replication. Each follower's connection has one request open, for all partitions that it follows
// here; it is answered when one of them has something new, at most 4 MiB, and partitions take turns. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>

#include "cloud-broker/cluster/listener.h"
#include "cloud-broker/cluster/replicas.h"
#include "common/base/time.h"

namespace edgelog::broker::cluster {

class Followers {
 public:
  struct Events {
    std::function<void(const Asked&, const ReplicateResponse&, std::vector<Buffer> batches)> answer;
    std::function<void()> turn_soon;
  };
  Followers(Replicas& replicas, Events events) : replicas_(replicas), events_(std::move(events)) {}

  void request(Instant now, const Asked& asked, const ReplicateRequest& request);
  void closed(ConnectionId connection) { sessions_.erase(connection); }
  // A follower may have more to fetch of these, or `only_committed`: their high watermark moved.
  void advanced(Instant now, std::span<Partition* const> partitions, bool only_committed);
  void flushed(std::span<Partition* const> partitions);
  // Or who shall keep it.
  void role_changed(const PartitionId& id);
  void removed(const PartitionId& id);
  void end_of_turn(Instant now, WallMillis wall);
  Instant deadline() const;

 private:
  struct Follower {
    LeaderEpoch epoch{-1};
    raft::Position position;
    Offset told{-1};  // high watermark
    Offset horizon;   // `at` of the last producer horizon that it has
    bool queued = false;
    bool forgot = false;
    NodeId peer{-1};
    bool leaves = false;             // K12
    bool fresh = false;              // it observes a copy that it began when it was wanted
    std::size_t unacknowledged = 0;  // bytes that it got since it last said where it is
    Offset told_start{-1};
    Offset loaded{-1};                 // records from here on were asked of the disk
    std::weak_ptr<bool> loading = {};  // true until they are in memory
  };
  struct Session {
    std::map<PartitionId, Follower> followers;
    std::deque<PartitionId> queue;  // have something to be told
    std::optional<Asked> open;
    Instant answer_at = never;
    bool urgent = false;  // something in the queue does not wait
  };
  struct Portion {  // of a response, for one partition
    WallMillis wall;
    std::size_t bytes_max;
  };
  using Item = ReplicateResponse::Item;

  void take(Session& session, NodeId peer, const ReplicateRequest::Item& item);
  void count(Replica& replica, NodeId peer, const ReplicateRequest::Item& item, bool counts);
  static void enqueue(Session& session, const PartitionId& id, Follower& follower);
  void answer(Session& session, WallMillis wall);
  bool awaits_disk(Partition& partition, Follower& follower, std::size_t bytes);
  bool has_more(const PartitionId& id, const Follower& follower) const;
  // False: there is nothing to be told.
  bool describe(const PartitionId& id, Follower& follower, const Portion& portion, Item& out, Buffer& batches);
  void add_data(Partition& partition, Follower& follower, const Portion& portion, Item& out, Buffer& batches);

  Replicas& replicas_;
  Events events_;
  std::map<ConnectionId, Session> sessions_;
  std::set<PartitionId> withheld_;  // K14
};

}  // namespace edgelog::broker::cluster
