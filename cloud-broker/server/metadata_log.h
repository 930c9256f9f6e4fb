#pragma once
// The controller's driver: its decisions become records of `__cluster_metadata`, partitions in the store, and
// an answer once all is durable. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/partition/store.h"
#include "cloud-broker/server/commit_waits.h"
#include "cloud-broker/server/internal_log.h"
#include "common/base/prng.h"

namespace edgelog::broker {

// Of a removed topic: nothing; all will be gone once it is durable; or the disk refuses to write that it is gone.
enum class Remains { nothing, on_their_way, unwritten };

// What a cluster does with the partitions of its topics on this broker.
struct ReplicaHooks {
  std::function<bool(const Topic&, PartitionIndex)> keeps;  // whether it has a replica
  // It is there, after a start or from now on; again when the topic changed.
  std::function<void(const Topic&, Partition&)> opened;
  std::function<void(const PartitionId&)> removing;
  // This broker does not keep it any more, but others do: whether that is certain; it goes; such copies are gone.
  std::function<bool(const PartitionId&)> may_drop;
  std::function<void(const PartitionId&)> dropping;
  std::function<void()> dropped;
};

// A broker that is alone carries out a change before it appends the record, so that a refusal reaches the client. In a
// cluster every broker carries out what is committed, in the order of the log, and only the controller, which is the
// leader of the log, decides. It decides from a state that is ahead of what is committed; when it is deposed, the state
// is rebuilt from the log.
class MetadataLog {
 public:
  // What others must do when a topic's partitions are about to go.
  using Removed = std::function<void(const Topic&)>;

  // What a start would bring back of a removed topic of this name.
  using RemainsOf = std::function<Remains(const std::string&)>;
  MetadataLog(Store& store, CommitWaits& waits, InternalLog& log, Controller& controller, Prng& prng, Removed removed,
              RemainsOf remains_of);

  // Opens or makes the log, replays it, and brings the store's partitions in line with it: those it does not
  // know go (a creation that was never committed, a deletion that was), those it misses are made.
  Status start(WallMillis wall);

  // Of a broker in a cluster, before start().
  void join(ReplicaHooks hooks) { replicas_ = std::move(hooks); }
  // More of the log is committed, or this broker began or ceased to lead it (CommitWaits::deposed came before that).
  void advanced();
  void lead(bool leads);
  // For the controller: leaders report that partitions have moved.
  void settled(const std::vector<Settled>& reports, WallMillis wall);
  // Deletes this broker's copy, and makes an empty one.
  void renew_copy(const PartitionId& partition) { to_renew_.insert(partition); }

  using Done = std::function<void(wire::ErrorCode error, std::string message)>;
  // Does what was decided; `done` is called once it is durable, or refused. At once where `decision` refuses. A topic
  // whose predecessor of the same name is being deleted is made after that, and after it is durable that what belonged
  // to that one went: a start would give it to the successor.
  void perform(MetadataDecision decision, WallMillis wall, Done done);
  // On the controller: appends the record that enables a feature.
  Status enable(std::string_view feature, WallMillis wall);
  // On the controller: appends a record whose outcome nobody waits for.
  Status record(const MetadataRecord& record, WallMillis wall);
  // On the controller: appends the records, and calls `done` once they are committed.
  void change_brokers(const std::vector<BrokerRecord>& records, WallMillis wall, Done done);
  // Whether what the controller's state says of the brokers' membership is committed.
  bool brokers_committed() const { return partition_->committed() >= brokers_changed_at_; }
  // Whether the broker votes in this log, by its latest marker.
  bool votes(NodeId node) const;
  // Set once the committed metadata holds a record that only a newer version understands.
  const std::optional<Error>& unsupported() const { return unsupported_; }
  // A producer id, once it is certain never to be given out again.
  void producer_id(WallMillis wall, std::function<void(wire::ErrorCode, ProducerId)> done);

  // Up to where this log must be committed before what it says of a topic may be told to anybody.
  Offset told_from(const std::string& topic) const;

  // Whether the controller's state has all that is committed here, and no deletion that may yet fail.
  bool current() const { return leaving_.empty() && (!replicas_ || leading_ || applied_ >= partition_->committed()); }

  Uuid fresh_id();
  // Removals whose record is committed take place here, outside of the store's own callbacks.
  void end_of_turn(WallMillis wall);
  // Removes a few partitions of deleted topics. True: more are left. After a stop, the next start finds them again.
  bool remove_some();
  void stop() { stopped_ = true; }
  Partition& partition() { return *partition_; }

 private:
  // A creation, until nothing remains of its predecessor.
  void postpone(const TopicRecord& record, Done done);
  // The record of a topic, its partitions before it, and the answer once it is committed.
  void write(const TopicRecord& record, WallMillis wall, Done done);
  Status create_partitions(const Topic& topic, std::int32_t from);
  void remove_partitions(const Topic& topic, std::int32_t from);
  void remove_partition(const PartitionId& id);
  Status align_store();
  Status take(const ReplayedRecord& replayed, std::set<std::string>& changed);
  void catch_up();
  Status carry_out(const std::string& name, const TopicRecord::Value& committed);
  void drop_copies();
  void drop_copy(const PartitionId& partition);
  void write_replicated(TopicRecord record, WallMillis wall, Done done);
  Refusal provide_voters(TopicRecord::Value& topic, std::int32_t from);
  bool founded_in_vain(const Topic& topic, const Partition& partition) const;
  void apply_settings(const Topic& topic);
  wire::ErrorCode append(const MetadataRecord& record, WallMillis wall, Offset& commit_at);

  Store& store_;
  CommitWaits& waits_;
  InternalLog& log_;
  Controller& controller_;
  Prng& prng_;
  Removed removed_;
  RemainsOf remains_of_;
  Partition* partition_ = nullptr;
  std::optional<ReplicaHooks> replicas_;
  std::set<PartitionId> opened_;   // the hooks know of these
  std::set<std::string> to_make_;  // topics that lack copies here, since the disk is full or an old copy is going
  std::set<PartitionId> to_renew_;
  std::set<PartitionId> to_drop_;  // copies that this broker does not keep any more
  bool leading_ = false;           // in a cluster
  bool to_place_ = false;          // it began to lead: topics may lack replicas
  Offset applied_{0};              // in a cluster: up to there the controller's state has the log, while others lead
  Offset ids_claimed_at_{0};       // commit_at of the last claim of producer ids
  Offset brokers_changed_at_{0};   // and of the last record of a broker
  // A deposed controller replays the log, but must not repeat the deletions below this offset: it would erase those
  // offsets of a successor that have no topic id.
  Offset carried_out_{0};
  struct Postponed {
    TopicRecord record;
    Done done;
  };

  Remains remains(const std::string& name) const;

  std::set<std::string> leaving_;              // from the record of a deletion to the end of `removed_`
  std::map<std::string, Offset> uncommitted_;  // the end of the latest record of each topic
  std::vector<Topic> to_remove_;               // of these, whose record is committed
  // Topics that no client can reach any more, each with the number of partitions that are still to be removed.
  std::deque<std::pair<Uuid, std::int32_t>> deleted_;
  bool stopped_ = false;
  std::vector<Postponed> postponed_;
  std::optional<Error> unsupported_;
};

}  // namespace edgelog::broker
