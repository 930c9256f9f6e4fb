#pragma once
// The Store's inside: rounds, checkpoints, recovery, maintenance. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cloud-broker/log/manifest.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/context.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/start_record.h"

namespace edgelog::broker {

struct Unsynced;
class CompactionPass;

class StoreState {
 public:
  StoreState(port::Disk& disk, StoreConfig config, StoreEvents events);
  ~StoreState();

  Status open(Instant now);
  Status adopt_cluster(const std::string& id);
  Status require_feature(std::string_view feature);
  Result<Partition*> create(const PartitionId& id, const TopicSettings& settings);
  Partition* find(const PartitionId& id);
  void remove(const PartitionId& id);
  void start_round();
  void when_durable(std::function<void()> done);
  void truncate(const PartitionId& id, LogPosition to, std::function<void()> done);
  void restart(const PartitionId& id, Offset base, Offset log_start, std::function<void()> done);
  void save() {
    if (!checkpoint_ && !closing_) begin_checkpoint();
  }
  void tick(Instant now, WallMillis wall);
  Instant deadline() const;
  void close(std::function<void(Status)> done);
  bool failed() const { return failed_; }

  StoreContext context;
  Instant compaction_paused_until{};
  std::map<PartitionId, std::unique_ptr<Partition>> partitions;

 private:
  // Rounds (rounds.cc).
  struct RoundPart {
    PartitionLog* log = nullptr;
    Offset end;
    std::vector<PartitionLog::DirectBytes> direct;
  };
  struct Round {
    std::vector<RoundPart> parts;
    std::vector<std::pair<PartitionId, LeaderEpoch>> markers;
    std::vector<std::pair<PartitionId, Offset>> log_starts;
    std::vector<std::string> doomed;
    std::uint64_t last_change = 0;
    std::vector<std::function<void()>> waiters;
  };
  // Called once every chunk and change up to these numbers is durable, whatever was appended since.
  struct Waiter {
    std::uint64_t appends = 0, change = 0;
    std::function<void()> done;
  };
  // A truncation or a new beginning. It takes effect at the end of the round that makes its change durable.
  struct Cut {
    std::uint64_t change = 0;
    std::function<void()> perform;
  };
  struct RoundPlan {
    disklog::RoundContents contents;
    std::vector<Bytes> payload;
    std::vector<RoundPart> parts;
    std::vector<std::size_t> chunks;  // taken of each part
    std::vector<port::FileId> files;
    std::vector<std::string> directories;
    std::uint64_t inline_bytes = 0;
    std::size_t direct_files = 0;
  };
  RoundPlan plan_round();
  bool plan_part(RoundPlan& plan, PartitionLog& log, std::uint32_t& direct_count);
  Status write_segments(RoundPlan& plan);
  void write_ahead();
  bool has_large_batch(const PartitionLog& log) const;  // that is still to be sliced (large_batches.cc)
  Status write_slice();
  Status name_direct(RoundPlan& plan);
  void begin_round(RoundPlan plan);
  std::vector<std::function<void()>> take_waiters();
  void end_round(Status status);
  bool cut_is_due() const { return !cuts_.empty() && cuts_.front().change <= context.durable_change; }
  void perform_cuts();
  void starts_flushed(const Round& round);
  void remove_doomed(const std::vector<std::string>& doomed);
  void trouble(const Error& error);  // full: wait for space; else the end
  void fail(Error error);
  void sweep();

  // Checkpoints (checkpoint.cc).
  struct CheckpointRun {
    std::uint64_t id = 0;
    std::uint64_t round = 0;
    std::vector<disklog::FlushedPosition> positions;
    struct Written {
      PartitionLog* log;
      Offset snapshot;  // newest that it names
      std::uint64_t truncations;
      int first;     // copy to be written first
      Buffer bytes;  // sealed
    };
    std::vector<PartitionLog*> logs;  // with something to be saved
    std::deque<Written> manifests;
    std::deque<std::function<Status()>> steps;  // of this stage, not begun
    Buffer checkpoint;                          // sealed
    std::vector<std::function<void()>> when_synced;
    std::size_t outstanding = 0;
    int stage = 0;
  };
  void begin_checkpoint(bool clean = false);
  void continue_checkpoint();
  void plan_stage(CheckpointRun& run);
  // `removed`: tells whether the partition was meanwhile, with the directories that are its own.
  void sync_in_background(std::vector<port::FileId> files, std::vector<std::string> directories,
                          std::function<bool()> removed = {});
  Status sync_segments(PartitionLog& log);
  Status sync_segment(PartitionLog& log, Offset base);
  Status sync_snapshot(PartitionLog& log, Offset snapshot);
  static std::vector<std::string> directories_of(const PartitionLog& log);
  Status write_manifest(PartitionLog& log);
  Status write_manifest_copy(const CheckpointRun::Written& manifest, int copy);
  Status write_checkpoint(int turn);
  void manifests_synced(int turn);
  void end_checkpoint();
  void abandon_checkpoint(const Error& error);
  bool anything_dirty() const { return !context.unsaved.empty(); }
  void advance_close();

  // Recovery (recovery.cc, recover_partition.cc) and identity (identity.cc).
  Status open_identity();
  Status write_identity();
  Status recover();
  std::optional<StartRecord> notice_restore();  // gives what to record once the new epochs are durable
  Result<disklog::Checkpoint> read_checkpoint();
  Status recover_partitions(const disklog::Checkpoint& from, const disklog::JournalFound& found, Unsynced& unsynced);
  Status write_recovered(Unsynced unsynced);
  Status write_manifests(Unsynced unsynced);

  // Maintenance (maintenance.cc).
  void maintain();  // begins a pass over all partitions
  void limit_producers();
  void look_around(Instant now);
  void retain(Instant now, WallMillis wall);   // one step
  void compact(Instant now, WallMillis wall);  // one step
  void stop_compacting();

  // Of a removed partition, until no journal tells of it and no power cut brings its files back: a start would take one
  // made of the same id meanwhile for the one that went.
  struct Removal {
    std::uint64_t round = 0;  // durable since; 0: not yet
    bool asked = false;       // a checkpoint is to end it, since somebody wants the id
  };

  port::Disk& disk_;
  StoreEvents events_;
  std::unique_ptr<disklog::Journal> journal_;
  std::vector<std::unique_ptr<Partition>> graveyard_;
  std::map<PartitionId, Removal> removed_;
  std::deque<PartitionId> to_retain_;
  Instant retain_at_ = never;
  std::size_t skipped_spans_ = 0;               // of the clock, at the latest look
  bool trim_waits_ = false;                     // for a checkpoint, in a partition that retention has looked at
  std::deque<PartitionId> to_compact_;          // each may be due
  std::unique_ptr<CompactionPass> compaction_;  // one at a time, which bounds the memory of keys
  Instant compact_at_ = never;
  std::uint64_t bytes_at_compaction_ = 0;  // appended, at its latest step
  std::optional<Round> round_;
  std::vector<Waiter> waiters_;  // not in a round yet, in the order of their numbers
  std::deque<Cut> cuts_;         // in the order of their changes
  std::optional<CheckpointRun> checkpoint_;
  bool checkpoint_again_ = false, checkpoint_clean_ = false;
  bool slicing_ = false;  // a slice of a large batch is being synced
  bool blocked_ = false;  // a round waits for room in the journal
  bool failed_ = false, closing_ = false, closed_ = false, no_checkpoint_ = false;
  bool checkpoint_twice_ = false;  // as it was read at the start
  disklog::Twins checkpoint_twins_;
  std::function<void(Status)> when_closed_;
  std::uint64_t checkpoint_ids_ = 0;
  std::uint64_t durable_round_ = 0, checkpoint_sequence_ = 0, rounds_at_tick_ = 0, bytes_at_checkpoint_ = 0;
  Instant next_idle_check_{}, next_maintenance_{};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker
