#pragma once
// The coordinators' driver: one Coordinator per partition of `__consumer_offsets`, a group belonging to
// hash(group) mod count as in Kafka. A step's records are appended and replayed before the next step, and
// whatever the step answers is held until they are committed; so is what only reads, since it may show what
// is not durable yet. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/group/coordinator.h"
#include "cloud-broker/partition/store.h"
#include "cloud-broker/server/commit_waits.h"
#include "cloud-broker/server/coordinator_host.h"
#include "cloud-broker/server/internal_log.h"
#include "cloud-broker/server/metadata_log.h"
#include "cloud-broker/server/metrics.h"
#include "common/base/prng.h"

namespace edgelog::broker {

// Java's String.hashCode() without its sign, mod count: where Kafka puts a group. Of bytes that are not
// ASCII Kafka hashes UTF-16 instead, so only there does the place differ.
std::int32_t group_partition(const std::string& group, std::int32_t count);

class GroupService {
 public:
  // In which epoch this broker leads a partition, where it may show all of it. A broker that is alone leads everything.
  using Leads = std::function<std::optional<LeaderEpoch>(const PartitionId&)>;
  GroupService(Store& store, CommitWaits& waits, InternalLog& log, Controller& controller, MetadataLog& metadata,
               BrokerMetrics& metrics, Prng& prng, group::Settings settings, Leads leads = {});

  // Takes up `__consumer_offsets` if it is there, and loads the groups of the partitions that this broker leads.
  void start(group::At at);
  // What `leads` says may have changed, or the topic was created. Waits for a partition that this broker no longer
  // leads have ended before (CommitWaits::deposed).
  void leading_changed(group::At at);
  // Loads another piece of the groups that this broker took over; true: there is more.
  bool load_some(group::At at);
  // Erases the offsets of deleted topics that cannot be undeleted, and passes those of undeleted ones on. The metadata
  // must be current.
  void remove_orphans(group::At at);
  // Calls `done` with true once the coordinators run, which makes the topic if it is missing; false: it
  // cannot be made now.
  void when_ready(group::At at, std::function<void(bool)> done);

  using JoinDone = std::function<void(const group::JoinResponse&)>;
  using SyncDone = std::function<void(const group::SyncResponse&)>;
  void join(group::At at, const group::JoinRequest& request, group::TopicDirectory& topics, JoinDone done);
  void sync(group::At at, const group::SyncRequest& request, const group::TopicDirectory& topics, SyncDone done);
  wire::ErrorCode heartbeat(group::At at, const std::string& group, const group::Who& who);

  // A step of the group's coordinator that may write records: `step` fills effects and gives the answer,
  // `done` gets it once they are durable, or COORDINATOR_NOT_AVAILABLE where the log refused them.
  template <class Answer>
  void write(group::At at, const std::string& group, std::function<Answer(group::Coordinator&, group::Effects&)> step,
             std::function<void(wire::ErrorCode, Answer)> done) {
    Shard& shard = shard_of(group);
    group::Effects effects;
    auto answer = std::make_shared<Answer>(step(*shard.coordinator, effects));
    carry_out(at, shard, std::move(effects),
              [answer, done = std::move(done)](wire::ErrorCode error) { done(error, std::move(*answer)); });
  }
  // Shows the group's coordinator as it is now to `look`, and calls `done` once all that it holds now is durable: what
  // comes while that is awaited is not seen. An error: what was shown is void.
  void read(const std::string& group, const std::function<void(const group::Coordinator&)>& look,
            std::function<void(wire::ErrorCode)> done);
  // Of that partition, to apply a transaction marker that was just appended. Null unless it serves here.
  group::Coordinator* coordinator(PartitionIndex index);
  // Every coordinator that works here, in order: lists and counts.
  std::vector<const group::Coordinator*> coordinators() const;
  std::vector<const Partition*> partitions() const;  // theirs

  void topic_removed(group::At at, const Topic& topic);
  // Whether the group's offset was committed for another topic of this name: an earlier one, or a later one that this
  // broker does not know yet. Clients must wait until that is settled, which this call sets off.
  // They also wait for an offset from before a restore, until check_restored() has passed or lowered it.
  bool in_doubt(const group::OffsetKey& key, const group::CommittedOffset& offset);
  // The highest offset that can have been committed for a partition at that time; nothing while that is unknown.
  using OffsetLimit = std::function<std::optional<Offset>(const group::OffsetKey&, WallMillis committed_at)>;
  void check_restored(group::At at, const OffsetLimit& limit_of);
  bool has_unchecked() const;
  // Offsets that were committed for a removed topic of this name: what a start now would bring back of them.
  Remains remains_of(const std::string& topic) const;
  void tick(group::At at);
  Instant deadline() const;
  void count();  // groups and members for the metrics, where a step was made since
  // Whether `__consumer_offsets` exists. Without it there are no groups.
  bool ready() const;
  // Not none: this broker cannot speak for the group, for the reason that the client is to be told. All calls about a
  // group need none.
  wire::ErrorCode refusal(const std::string& group) const;
  std::vector<std::string> unreadable_partitions() const { return host_.unreadable(); }
  // Of `__consumer_offsets`, which exists: whose leader coordinates the group.
  PartitionId partition_of(const std::string& group) const;
  std::size_t groups() const;
  std::size_t members() const;

 private:
  // An offset that was committed before the latest restore.
  struct Unchecked {
    WallMillis committed_at{INT64_MIN};
    std::optional<Offset> limit = {};
    bool rejects(const group::CommittedOffset& offset) const {
      return offset.committed_at <= committed_at && (!limit || offset.offset > *limit);
    }
  };
  struct Shard {
    Partition* partition = nullptr;                        // none: no replica here
    std::unique_ptr<group::Coordinator> coordinator = {};  // while it serves
    std::unique_ptr<group::Coordinator> loading = {};
    // Tombstones of deleted topics' offsets that a full disk refused, and up to where those stand that are written.
    // Until all are durable no topic of that name is made: a start would bring its predecessor's offsets back into it.
    std::deque<group::OffsetRecord> unwritten = {};
    std::map<std::string, Offset> written = {};
    Instant write_again{};
    Instant check_at = never;  // for orphans
    Instant informed_at{};     // from then on, current metadata has all topics that the loaded offsets name
    Offset restored_before{};  // its records below this offset are older than the latest restore
    std::map<group::OffsetKey, Unchecked> unchecked = {};
  };

  CoordinatorHost::Events host_events();
  void open(const Topic& topic);
  Status replay(std::size_t index, const ReplayedRecord& replayed);
  void note_restored(Shard& shard, group::Record& record) const;
  void loaded(std::size_t index);
  void unload(std::size_t index);
  std::size_t number_of(const std::string& group) const;
  Shard& shard_of(const std::string& group);
  void carry_out(group::At at, Shard& shard, group::Effects effects, std::function<void(wire::ErrorCode)> done);
  wire::ErrorCode append(group::At at, Shard& shard, const group::Effects& effects, Offset& commit_at);
  void deliver(std::vector<group::Answer> answers, wire::ErrorCode error);
  bool lower(group::At at, Shard& shard, const group::OffsetKey& key, Unchecked& unchecked,
             const OffsetLimit& limit_of);
  bool continue_undeleted(group::At at, Shard& shard, const std::string& topic, const Uuid& deleted_id);
  void write_tombstones(group::At at, Shard& shard);
  void remove_offsets(group::At at, Shard& shard, const std::string& topic, const Uuid& topic_id);
  bool orphaned(const std::string& topic, const Uuid& topic_id) const;
  void add_topic_ids(group::Effects& effects) const;

  Store& store_;
  CommitWaits& waits_;
  InternalLog& log_;
  Controller& controller_;
  MetadataLog& metadata_;
  BrokerMetrics& metrics_;
  Prng& prng_;
  const group::Settings settings_;
  Uuid topic_id_{};  // of `__consumer_offsets`, for which the shards are open
  std::vector<Shard> shards_;
  struct Waiting {
    std::size_t shard;
    std::variant<JoinDone, SyncDone> done;
  };
  std::map<group::Token, Waiting> waiting_;
  const Leads leads_;
  CoordinatorHost host_;
  group::At at_{};  // of the present call
  std::uint64_t next_token_ = 0, counted_at_ = 0;
};

}  // namespace edgelog::broker
