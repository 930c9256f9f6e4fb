#pragma once
// This broker's replicas: a Raft core for each partition, performed on the store. Votes and messages of a turn are
// gathered, so that the partitions of a dead leader cost one round on the disk and one message to each peer. Shard
// thread only.
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <vector>

#include "cloud-broker/cluster/messages.h"
#include "cloud-broker/partition/store.h"
#include "common/raft/core.h"

namespace edgelog::broker::cluster {

inline raft::Position to_raft(const LogPosition& position) { return {position.epoch, position.end}; }
// Of a partition whose data is of no use: before every log.
inline constexpr raft::Position no_log{LeaderEpoch{-1}, Offset{-1}};
inline raft::Position position_of(const Partition& partition) {
  return partition.damage().empty() ? to_raft(partition.position()) : no_log;
}

// What a leader knows of a follower from its latest request in this epoch.
struct Progress {
  bool counts = false;  // towards a majority, if it votes
  Offset log_start{-1};
  std::optional<Offset> end;   // none: it has not fetched yet
  std::optional<Offset> goal;  // what it should have at the next survey (health.h)
  Instant in_sync_until{};
};

struct Replica {
  Partition* partition;
  raft::Core core;
  bool truncating = false;
  std::optional<LeaderEpoch> marker = {};  // to be appended when it is truncated
  bool refuses = false;                    // what its leader sends, for now: its disk is full
  bool led = false;                        // as it was last told
  bool confirmed = false;
  NodeId source{-1};                  // the leader that it fetched from last
  std::map<NodeId, Offset> had = {};  // what followers had of what is committed
  std::map<NodeId, Progress> progress = {};
  // K20: the highest log start of another replica. It takes effect here as far as records are committed.
  Offset start_elsewhere{0};
  // K16: it votes again, but that is not on its disk yet.
  bool joins = false;
  // K19: it skips deleted records, and fetches nothing until it has stored their producers.
  bool lacks_producers = false;
  // K12: this broker shall not keep it, and its positions do not count. Its leader agreed in this epoch.
  bool leaves = false;
  std::optional<LeaderEpoch> released = {};
  // Of brokers that are to vote: whether their copies are older than that, so that they may lack what was compacted
  // since.
  std::map<NodeId, bool> old_copies = {};
  // While this broker leads: observers that lack no tombstone for what they have. From then on it keeps all others.
  std::set<NodeId> clean_copies = {};

  // What it tells its leader: whether its positions count.
  bool observes() const { return core.observes() || joins; }
  void heard_of_start(Offset start) { start_elsewhere = std::max(start_elsewhere, start); }
};

class Replicas {
 public:
  struct Events {
    std::function<void(NodeId to, const VotesRequest&)> send;
    // Told at the end of a turn, each partition once.
    std::function<void(std::span<Partition* const>)> committed;
    std::function<void(const PartitionId&, Replica&)> role_changed;
    std::function<void()> turn_soon;
  };
  Replicas(Store& store, NodeId self, std::uint64_t seed, Events events);

  // `voters`: those that began the group; what the log says counts more. Empty: this broker does not know.
  void open(Instant now, Partition& partition, std::vector<NodeId> voters);
  void remove(const PartitionId& id);
  Replica* find(const PartitionId& id);
  const Counter& elections() const { return elections_; }  // that this broker won
  NodeId self() const { return self_; }
  const std::map<PartitionId, std::unique_ptr<Replica>>& all() const { return replicas_; }
  // Those that do not vote, since they lost data. They become voters again by join().
  const std::set<PartitionId>& observers() const { return observers_; }
  void observe(Instant now, const PartitionId& id);
  void join(Replica& replica);
  // K19: its leader has deleted what it lacks. It observes without losing its vote.
  void skip(Replica& replica);
  void producers_stored(Replica& replica);

  void heard(Instant now, NodeId peer);
  void lost(Instant now, NodeId peer);
  bool hears(NodeId peer) const { return heard_.contains(peer); }
  void receive(Instant now, NodeId from, const VotesRequest& votes);
  void flushed(std::span<Partition* const> partitions);
  void wake(Instant now);
  Instant deadline() const { return deadlines_.empty() ? never : deadlines_.begin()->first; }
  void end_of_turn(Instant now);
  void resign_all(Instant now);
  // `replica` may be another object afterwards.
  void truncated(Replica& replica);

  // One call on a replica's core, and what it leads to. `call(core, effects)`.
  template <class Call>
  void step(Replica& replica, const Call& call) {
    const Instant before = replica.core.deadline();
    if (replica.partition->damage().empty()) update(replica);
    raft::Effects effects;
    call(replica.core, effects);
    perform(replica, effects, before);
  }

 private:
  std::vector<NodeId> voters_of(const disklog::EpochStart& marker) const;
  void update(Replica& replica);
  void perform(Replica& replica, const raft::Effects& effects, Instant deadline_before);
  void send(std::map<NodeId, VotesRequest> messages);
  void look_for_damage(Instant now);
  void open_again(Instant now, const Replica& replica);
  static void begin_epoch(Replica& replica, LeaderEpoch epoch);

  Store& store_;
  const NodeId self_;
  Instant now_{};  // of the latest call
  Counter elections_;
  Prng prng_;
  Events events_;
  std::map<PartitionId, std::unique_ptr<Replica>> replicas_;
  std::set<std::pair<Instant, PartitionId>> deadlines_;
  std::set<NodeId> heard_;
  std::map<NodeId, VotesRequest> outbox_;
  // What came for partitions that this broker is about to create. The first election would wait for a time-out
  // otherwise.
  std::map<PartitionId, std::map<NodeId, raft::Message>> early_;
  bool voted_ = false;  // something in the outbox must wait for the disk
  std::set<PartitionId> committed_, changed_, observers_;
  std::int64_t damaged_ = 0;  // partitions, when it looked last
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
