#pragma once
// Brings this broker's observers back among the voters: when a replica has all that its leader vouched for, it takes
// over the leader's producers too, waits until a checkpoint has them, and joins. One that skips deleted records also
// takes them before it fetches. Shard thread only.
#include <map>
#include <optional>

#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/cluster/replicas.h"

namespace edgelog::broker::cluster {

// The log begins after offset 0, and no snapshot tells of the producers before that.
bool lacks_snapshot(Partition& partition);

class Restorer {
 public:
  Restorer(Store& store, Replicas& replicas, Peers& peers, Timer& timer, std::function<void()> turn_soon)
      : store_(store), replicas_(replicas), peers_(peers), timer_(timer), turn_soon_(std::move(turn_soon)) {}

  // Cheap while nothing observes. `may_join`: asked last.
  void end_of_turn(const std::function<bool(const PartitionId&)>& may_join);
  Instant deadline() const { return deferred_ ? scan_at_ : never; }
  // The leader's side.
  static void answer(Replicas& replicas, const ProducersRequest& request,
                     const std::function<void(const ProducersResponse&)>& done);
  // What is known of a copy does not count for the next one.
  void removed(const PartitionId& id) { copies_.erase(id); }

 private:
  struct Copy {
    LeaderEpoch epoch{-1};  // what follows is of its leader
    bool asking = false;
    ProducerId after;
    std::optional<Offset> snapshot;  // where all producers were written down
    Instant ask_at{};                // not earlier: the disk refused them. The next ping wakes this broker soon enough
    std::uint64_t truncations = 0;   // of the log; another one drops what was taken
  };
  // Takes the next step. True: neither a crash nor a truncation can take the leader's producers back.
  bool store_producers(const PartitionId& id, const Replica& replica);
  void ask(const PartitionId& id, const Replica& replica, Copy& copy);
  void take(const PartitionId& id, LeaderEpoch epoch, ProducerId after, const ProducersResponse* response);

  Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  Timer& timer_;
  std::function<void()> turn_soon_;
  std::map<PartitionId, Copy> copies_;
  std::size_t asking_ = 0;
  Instant scan_at_{};  // many observers are not looked at in every turn
  bool deferred_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
