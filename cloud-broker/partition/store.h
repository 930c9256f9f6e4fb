#pragma once
// All partitions of one shard on one data directory: identity, recovery, commit rounds, journal, checkpoints,
// retention, compaction. docs/internals/formats.md, "Broker's data directory", says what lies there. Shard thread only.
//
// The driver's duties: after every loop turn in which something was appended, created, removed or changed:
// end_of_turn(). When deadline() has come: tick(). On SIGTERM: close(), and leave when it is done. When `on_fatal` is
// called (a sync or write failed): leave the process with code 70 at once, answering nobody.
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/partition/partition.h"
#include "common/base/clock_jumps.h"
#include "common/base/ids.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "common/port/disk.h"

namespace edgelog::broker {

// What the file system tells about a data directory when a broker starts on it.
struct Birth {
  WallMillis now;
  std::string mark;           // one word, which differs between a directory and each of its copies
  bool looks_copied = false;  // counts where no earlier start has recorded a mark
};

struct Restore {
  WallMillis at;      // of the first start after it
  LeaderEpoch epoch;  // every epoch since then is at least this
};

struct StoreConfig {
  // Used only when the directory is new; afterwards what lies there counts. A node id that differs is refused.
  std::string cluster_id;  // Kafka's 22 characters of base64url; empty: made from `fresh`
  NodeId node{0};
  Uuid fresh{};  // 16 random bytes for a new directory's id

  std::uint64_t journal_file_bytes = 8u << 20;
  std::uint32_t journal_files = 4;              // the ring: at most that many
  std::uint64_t direct_bytes = 256u << 10;      // a partition with that much in a round syncs its segment instead
  std::uint32_t direct_partitions_max = 32;     // but no more of them than that in a round
  std::uint64_t large_batch_bytes = 4u << 20;   // a larger batch is written beside the rounds, in slices of half that
  std::uint64_t pending_bytes_max = 64u << 20;  // appended and not yet handed to the disk
  std::uint64_t free_bytes_min = 32u << 20;     // kept free for deletion and checkpoints; appends are refused below
  std::uint32_t open_files_max = 512;           // descriptors of segments; at least 64
  std::size_t producer_ids_max = 2'000'000;     // of all partitions; the longest idle go first
  // In the memory of a partition. It must never grow: fewer ranges than this are taken for all.
  std::size_t aborted_ranges_max = 1'000'000;
  Duration agent_producer_memory = seconds(90ll * 86'400);
  Duration producer_memory = seconds(86'400);         // of ids that a cluster handed out
  Duration checkpoint_idle = seconds(2);              // after so long without a round, segments are synced
  Duration maintenance_interval = seconds(30);        // retention, expiry, compaction
  std::uint64_t compaction_step_bytes = 128U << 10;   // read in one turn of the loop
  std::size_t compaction_key_bytes_max = 128U << 20;  // of a pass's keys; what does not fit waits for the next pass
  // Elections, commits and truncations come from outside (Partition's calls for replication). Else every partition has
  // this node as its only voter: each start begins an epoch, and what is flushed is committed.
  bool replicated = false;
  // Only to be looked at: opening does not count as a start. Nothing may be changed, and close() is not called.
  bool inspect = false;
  std::function<Birth()> birth = {};        // called once the directory is locked; without it no restore is noticed
  const ClockJumps* clock_jumps = nullptr;  // outlives the store
};

// A recovery has continued the groups' offsets from a bucket, while topics may have gone back further.
struct Rewind {
  WallMillis moment;  // to which the topics that are not uploaded went back; 0: they began empty
  // Otherwise an uploaded topic may lack a part of a transaction too.
  bool aborted_torn_transactions = false;
  std::set<std::string> kept_as_in_file = {};  // uploaded topics that went back to that moment too
  bool operator==(const Rewind&) const = default;
};

struct StoreIdentity {
  std::string cluster_id;
  NodeId node;
  Uuid directory{};
  LeaderEpoch epoch;                                 // number of this start, above every leader epoch in the directory
  std::set<std::string, std::less<>> features = {};  // whose data it may hold (common/wire/features.h)
  bool restored = false;                             // this is the first start of a copy of the directory
  std::optional<Restore> last_restore = {};
  std::optional<Rewind> rewind = {};  // of that restore
};

struct StoreEvents {
  using Advanced = std::function<void(std::span<Partition* const>)>;
  // These partitions' committed() advanced. Called from a disk completion, or from end_of_turn().
  Advanced on_committed;
  // Of a replicated store, instead: flushed_position() advanced, and written(). The latter is called while a round is
  // put together: nothing may be appended from within.
  Advanced on_flushed, on_written;
  Advanced on_start_flushed;  // flushed_start() advanced
  // Called at most once; nothing more will be committed.
  std::function<void(const Error&)> on_fatal;
};

struct StoreMetrics {
  Counter rounds, journal_bytes, direct_bytes, appended_bytes, appended_batches, duplicates, refused_full;
  Counter checkpoints, segments_deleted, compactions, producers_evicted, recovered_batches, recovered_cut_bytes;
  Gauge producer_ids, free_bytes, partitions, damaged_partitions, full, pending_bytes;
};

class StoreState;

class Store {
 public:
  // Takes the lock, reads or makes the directory's identity, recovers every partition. Errors: locked (another
  // process), unsupported (made by a newer version, or by another node), corrupt, io, full.
  static Result<std::unique_ptr<Store>> open(port::Disk& disk, StoreConfig config, StoreEvents events, Instant now);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  const StoreIdentity& identity() const;
  // Of a directory that holds nothing yet: it belongs to this cluster from now on. Waits for the disk.
  Status adopt_cluster(const std::string& id);
  // Makes versions without this feature refuse the directory. The first call waits for the disk.
  Status require_feature(std::string_view feature);

  // The partition must not exist. Durable with the next round, before anything that is appended to it.
  // Code::full: refused for space. Code::exists; also for a moment after one of that id was removed: until a
  // checkpoint, which a refused call begins, has left it behind.
  Result<Partition*> create(const PartitionId& id, const TopicSettings& settings);
  Partition* find(const PartitionId& id);  // nullptr: none
  // Gone for callers at once, on disk with the next round. Pointers to it are dead on return.
  void remove(const PartitionId& id);
  std::vector<Partition*> all();  // by id

  void end_of_turn();
  // Maintenance whose time has come. `wall` feeds retention and expiry.
  void tick(Instant now, WallMillis wall);
  Instant deadline() const;
  // Makes everything appended so far durable, segments and checkpoint included, so that the next start has nothing
  // to recover; then calls `done`. Nothing may be appended after the call. The loop must go on until then.
  void close(std::function<void(Status)> done);

  // Makes `done` run once all that was appended, created or removed so far is durable.
  void when_durable(std::function<void()> done);

  // Cuts the end off: markers above `to.epoch` and records from `to.end` on, or from the beginning of the batch that
  // holds it. Never below committed(). Until `done` is called, which is when that is durable, the partition takes no
  // appends. A partition that is damaged or removed meanwhile stays what it is.
  void truncate(const PartitionId& id, LogPosition to, std::function<void()> done);

  // Lets go of all that the partition holds, damaged or not, and begins its log again at `base`, as an observer's. Like
  // truncate() otherwise. `log_start`: where records before `base` begin that are in the bucket.
  void restart(const PartitionId& id, Offset base, std::function<void()> done, Offset log_start = Offset{INT64_MAX});
  // Begins a checkpoint: Partition::remembers().
  void save();
  // No pass of compaction begins before that time. A backup needs the records below its cut.
  void pause_compaction(Instant until);

  bool full() const;                 // appends are refused for space
  std::uint64_t room_bytes() const;  // for appends, when that was last measured
  // At the present rates of writing, and with what retention will delete. None: not within a year.
  std::optional<Duration> time_until_full(WallMillis wall);
  std::optional<WallMillis> newest_append() const;  // none: no partition holds a record
  bool failed() const;                              // after on_fatal
  const StoreMetrics& metrics() const;

 private:
  explicit Store(std::unique_ptr<StoreState> state);
  std::unique_ptr<StoreState> state_;
};

}  // namespace edgelog::broker
