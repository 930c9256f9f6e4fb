#pragma once
// The state of one partition and what can be done to it. It alone changes that state, but for PartitionRecovery, which
// puts it together before anybody sees it. See README.md for the invariants. Shard thread only.
#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/log/changes.h"
#include "cloud-broker/log/manifest.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/log/segment_index.h"
#include "cloud-broker/partition/compaction_transactions.h"
#include "cloud-broker/partition/context.h"
#include "cloud-broker/partition/partition.h"
#include "cloud-broker/producers/producers.h"

namespace edgelog::broker {

struct Segment {
  disklog::SegmentInfo info;  // of the active one too, as appended
  disklog::FileCache::Key key = 0;
  std::uint64_t reserved = 0;                    // bytes of the file that have room on the disk
  std::uint64_t synced = 0;                      // bytes known to be durable in the segment itself
  bool named = false;                            // its directory entry is durable
  std::unique_ptr<disklog::SegmentIndex> index;  // of closed ones: loaded on use
  bool index_rebuilt = false;                    // from the segment, since a walk that began at its index failed
};

// Shortens a segment whose last batches now stand, byte for byte, in the segment `tail`.
inline void split_off(disklog::SegmentInfo& head, const disklog::SegmentInfo& tail) {
  head.end = tail.base;
  head.size -= tail.size;
  head.compacted = true;
}

class PartitionLog {
 public:
  PartitionLog(StoreContext& context, PartitionId partition)
      : id_(partition), context_(context), recent_(context.recent) {}
  PartitionLog(const PartitionLog&) = delete;
  PartitionLog& operator=(const PartitionLog&) = delete;

  // ---- Partition's calls; partition.h says what they do.
  AppendResult append(MutableBytes batch, Appender appender, WallMillis wall);
  std::int16_t append_replicated(Bytes batches, std::int64_t append_ms);
  ReadResult read(Offset from, std::size_t bytes_max, bool at_least_one, Offset limit);
  ReadResult read_kept(Offset from, std::size_t bytes_max, bool at_least_one, Offset limit);
  Offset kept_from() const;
  Offset copy_start();
  bool load(Offset from, std::size_t bytes, const std::function<void()>& done, int step = 0);
  Offset last_stable();
  Result<std::vector<AbortedRange>> aborted(Offset from, Offset to);
  EpochEnd end_offset_for_epoch(LeaderEpoch epoch) const;
  LeaderEpoch epoch_at(Offset offset) const;
  bool may_end_epoch(Offset end) const;  // one did, or still could, after a truncation too
  TimedOffset offset_for_time(std::int64_t timestamp, Offset limit);
  TimedOffset max_timestamp(Offset limit);
  bool delete_records(Offset offset);
  std::uint64_t size_bytes() const;
  void set_settings(const TopicSettings& settings);
  void set_leading(bool leading) {
    leading_ = leading;
    if (!leading) recent_.clear();
  }
  void note_vote(LeaderEpoch epoch, NodeId candidate, disklog::VoteFloor floor = {});
  void begin_epoch(LeaderEpoch epoch, std::vector<NodeId> voters) { add_marker({epoch, end_, std::move(voters)}); }
  void add_marker(disklog::EpochStart marker);
  void commit(Offset offset);
  void add_horizon(const disklog::ProducerHorizon& horizon);
  // All replicas have it up to there, as the leader says: one that missed a tombstone would keep what that deletes.
  void set_kept_by_all(Offset offset) { kept_by_all_ = offset; }
  Result<Offset> take_producers(Bytes producers, bool all);
  bool remembers(Offset snapshot) const { return bare_ || confirmed_snapshot_ >= snapshot; }

  // ---- What it is like.
  const PartitionId& id() const { return id_; }
  const TopicSettings& settings() const { return settings_; }
  const std::string& damage() const { return why_damaged_; }
  bool removed() const { return removed_; }
  bool touched() const { return touched_; }
  Offset log_start() const { return log_start_; }
  Offset local_start() const {
    return segments_.empty() ? log_start_ : std::max(log_start_, segments_.front().info.base);
  }
  Offset flushed_start() const { return std::min(flushed_start_, log_start_); }
  Offset end() const { return end_; }
  Offset written() const { return pending_.empty() ? end_ : pending_.front().base; }
  Offset flushed() const { return flushed_; }
  Offset committed() const { return committed_; }
  LeaderEpoch term() const { return term_; }
  NodeId vote() const { return vote_; }
  const disklog::VoteFloor& vote_floor() const { return vote_floor_; }
  LogPosition position() const { return {last_epoch(), end_}; }
  LogPosition flushed_position() const { return {flushed_epoch_, flushed_}; }
  Offset settled() const { return std::min(committed_, flushed_); }  // neither truncated nor lost any more
  Offset compacted_through() const { return compacted_through_; }
  Offset compacting_through() const { return std::max(compacted_through_, pass_.through); }
  bool may_drop_marker(const record::BatchHeader& marker) const;
  Offset kept_by_all() const { return context_.config.replicated ? kept_by_all_ : end_; }
  std::span<const disklog::EpochStart> epochs() const { return epochs_; }
  std::span<const disklog::ProducerHorizon> horizons() const { return horizons_; }
  std::span<const Segment> segments() const { return segments_; }
  const Producers& producers() const { return producers_; }
  std::string path() const { return disklog::partition_path(id_); }
  std::string segment_path(const disklog::SegmentInfo& info) const;
  const Segment* segment_at(Offset base) const;
  std::uint64_t disk_bytes(const Segment& segment) const;  // of its file, written so far
  Result<port::FileId> file(const Segment& segment, port::OpenMode mode = port::OpenMode::existing);
  // Whether it was removed by then; may be asked when it is no more.
  std::function<bool()> removal() const;
  // Notes what an error means for the partition; gives the protocol's code.
  std::int16_t failed(const Error& error);

  // ---- Life (store.cc).
  void create(const TopicSettings& settings);
  Status make_files();
  void remove();  // lets go of what waits for the disk and of descriptors
  Partition* facade = nullptr;

  // ---- Rounds (rounds.cc): what was appended is handed to the disk, and then is durable.
  std::span<const PendingChunk> pending() const { return pending_; }
  struct DirectBytes {
    Offset segment;
    std::uint64_t bytes = 0;  // of its file that the round's sync covered
  };
  bool named() const { return named_; }
  // Writes what is not in their files yet of the first so many, at most `bytes_max` of each.
  Status write_pending(std::size_t chunks, std::uint64_t bytes_max = UINT64_MAX);
  void handed_over(std::size_t chunks);
  void flushed_to(Offset end, std::span<const DirectBytes> direct);
  void start_flushed(Offset start) { flushed_start_ = start; }
  void marker_flushed(LeaderEpoch epoch) { flushed_epoch_ = std::max(flushed_epoch_, epoch); }

  // ---- Truncation (truncate.cc), in two steps: the change is durable before files are touched.
  bool quiet() const { return pending_.empty() && flushed_ == end_; }  // all of it is durable
  Result<disklog::Truncated> plan_truncation(LogPosition to);
  Status truncate(const disklog::Truncated& change);
  bool truncating() const { return truncation_ != 0 || truncation_waits_; }
  // Until the log is quiet. What came meanwhile would be cut off too.
  void await_truncation(bool waits) { truncation_waits_ = waits; }

  // A new beginning (restart.cc), in the same two steps.
  Result<disklog::Restarted> plan_restart(Offset base, Offset log_start);
  Status restart(const disklog::Restarted& change);

  // ---- Checkpoints (checkpoint.cc).
  bool unsaved() const { return segments_dirty_ || manifest_dirty_; }
  disklog::FlushedPosition saved_position() const;  // what is written, for a checkpoint that syncs it
  std::vector<Offset> begin_sync();                 // snapshots to be synced with the segments; oldest first
  std::string snapshot_path(Offset end) const;
  // What was synced counts unless the log was truncated meanwhile.
  std::uint64_t truncations() const { return truncations_; }
  void segment_synced(Offset base, std::uint32_t version, std::uint64_t bytes);
  void snapshots_synced(Offset newest, std::uint64_t truncations);
  bool manifest_dirty() const { return manifest_dirty_ && !segments_.empty(); }
  Buffer seal_manifest();
  int manifest_copy() const { return manifest_twins_.first(); }  // to be written first
  void manifest_copy_durable(int copy) { manifest_twins_.kept = copy; }
  void manifest_not_written();
  void not_synced() { save_segments(); }
  bool snapshot_gone(Offset snapshot) const {
    return std::find(snapshots_.begin(), snapshots_.end(), snapshot) == snapshots_.end();
  }
  std::uint64_t manifest_sequence() const { return manifest_sequence_; }
  Offset durable_snapshot() const { return durable_snapshot_; }
  void snapshot_confirmed(Offset snapshot, std::uint64_t truncations);
  std::size_t prune_snapshots();  // returns how many files it has removed
  const disklog::Twins& manifest_twins() const { return manifest_twins_; }
  void manifest_durable();  // both copies, and their names: at start
  Status write_ending();    // snapshot and index of the active segment, before a clean end

  // ---- Maintenance (retention.cc, compaction.cc).
  void retain(WallMillis wall);  // retention by time and size; rolls what is old
  // From this offset on, retention by age waits up to wire::lake_wait_ms_max longer. It is not stored.
  static constexpr Offset no_lake{INT64_MAX};
  void wait_for_lake(Offset unread);
  Offset unread_by_lake() const { return unread_by_lake_; }
  bool keeps_expired_for_lake() const { return keeps_expired_for_lake_; }
  // How many offsets retention would delete if it counted the time that the clock has skipped. Only a leader tells.
  std::int64_t overdue(WallMillis wall);
  // All from a batch up to `end` was appended at `append_ms` or shortly before. A copy is stamped with that time.
  struct Stamp {
    Offset end;
    std::int64_t append_ms = -1;  // -1: not known
  };
  Stamp stamp_at(Offset batch) const;
  void expire_producers(WallMillis wall);
  void evict_producers(std::size_t count);
  bool trim_waits() const { return trim_waits_; }
  std::optional<Offset> compaction_due(WallMillis wall);  // the end of the segments that are worth a pass
  // From where the oldest segment is worth copying. From its beginning, the copy leaves out what lies below log start.
  // From a later place, the copy becomes a segment of its own.
  std::optional<disklog::SegmentIndex::Place> shedding_due();
  Status roll(std::int64_t append_ms, Purpose purpose = Purpose::data);

  // ---- Local retention (local_retention.cc). The tier's driver calls the first two about once a second.
  // Below the result, this replica would rather not keep records. `crowded`: the disk is nearly full.
  Offset unwanted_end(WallMillis wall, bool crowded) const;
  // T1: the records below `offset` are in the bucket and are not wanted here, so their segments go.
  void release_below(Offset offset);
  Offset released() const { return released_; }
  std::int64_t age_ms(std::int64_t stamp_ms, WallMillis wall) const { return context_.age_ms(stamp_ms, wall); }
  std::uint64_t bytes_from(Offset offset) const;  // an estimate that reads nothing

 private:
  friend class PartitionRecovery;
  friend class CompactionPass;

  struct Spot {
    std::size_t segment = 0;  // number in segments_
    std::uint64_t position = 0;
    Offset offset;  // of the batch there
  };
  struct ReadHint {
    disklog::FileCache::Key key = 0;
    std::uint64_t position = 0;
    Offset offset;
  };

  // Every change of state goes through these, so that a checkpoint finds it.
  void save_manifest();
  void save_segments();
  template <class Change>
  void change(const Change& what) {
    context_.change(id_, what);
  }

  Segment& active() { return segments_.back(); }
  const Segment& active() const { return segments_.back(); }
  LeaderEpoch last_epoch() const { return epochs_.empty() ? LeaderEpoch{-1} : epochs_.back().epoch; }
  Segment* find_segment(Offset base);
  void begin_log(Offset base);  // without a file
  Status add_segment(Offset base, std::uint32_t version);
  void damage(std::string why);
  bool has_other_replicas() const { return !epochs_.empty() && epochs_.back().voters.size() > 1; }
  Error unreadable(Error error) const;             // what a failed read of a segment means
  std::int16_t append_failed(const Error& error);  // like failed()

  std::int16_t make_room(const record::BatchHeader& header, Offset at, std::int64_t append_ms);
  bool must_roll(std::uint64_t bytes, Offset last, std::int64_t append_ms);
  void take(Bytes batch, const record::BatchHeader& header, std::int64_t append_ms);
  void keep(PendingChunk& chunk, Bytes batch);
  void note_synced(Segment& segment, std::uint64_t bytes);
  void keep_recent(PendingChunk& chunk);
  // The batch stands in the log.
  void note_batch(Segment& segment, const record::BatchHeader& header, std::uint64_t position);
  ProducerVerdict check_producer(const record::BatchHeader& header, Bytes batch) const;
  void apply_producer(const record::BatchHeader& header, Bytes control);  // `control`: the batch, if it is a marker
  void forget_aborted();
  Result<std::vector<AbortedRange>> search_aborted(Offset from, Offset to, Offset until);
  Status require_features(const record::BatchHeader& header);
  Purpose purpose_of(const record::BatchHeader& header) const;
  void mark_time(std::int64_t previous_ms, std::int64_t append_ms);

  void set_log_start(Offset offset);
  void correct_stamps(WallMillis wall);
  void thin_marks(WallMillis wall);
  void release_preallocated();
  bool closes_active(WallMillis wall) const;
  // Whether it is beyond the limits that retention sets now: it was written under another retention, or by 0.3.
  bool spans_periods(const disklog::SegmentInfo& segment) const;
  bool exceeds_bytes(const disklog::SegmentInfo& segment) const;
  Offset expired_end(WallMillis wall, const ClockJumps* jumps, std::int64_t extra_ms = 0);
  Offset deletable_end(WallMillis wall);
  Offset surplus_end();
  bool compaction_overdue(const disklog::SegmentInfo& segment, WallMillis wall) const;
  void trim();  // lets go of segments below log start, and of those that were released
  Offset expiry_horizon(Duration memory, WallMillis wall) const;
  void forget_producers(ProducerKind kind, Offset before);
  void apply_horizons(Offset before);  // those at `before` or earlier that were not applied yet

  disklog::Manifest manifest() const;
  void restore(disklog::Manifest from);  // all but sizes of the active segment, producers and end
  Offset newest_snapshot() const { return snapshots_.empty() ? Offset{-1} : snapshots_.back(); }
  Status write_snapshot();
  void write_index(const Segment& segment);

  Result<disklog::SegmentIndex*> index_of(Segment& segment);
  std::size_t segment_holding(Offset offset) const;
  Result<std::optional<Spot>> find_batch(Offset from);
  Result<std::optional<Spot>> find_in(std::size_t number, Offset from);
  bool doubt_index(Segment& segment);
  bool load_index(const Segment& segment, const std::function<void()>& done);
  bool load_batches(Segment& segment, Offset from, std::size_t bytes, const std::function<void()>& done);
  Result<std::optional<Buffer>> cut(const Spot& spot, std::size_t bytes_max, bool at_least_one, Offset limit,
                                    Offset& next);
  std::string judge(Bytes batch, const record::BatchHeader& header, Offset due, bool holes) const;
  Result<TimedOffset> record_for_time(std::size_t segment, std::uint64_t position, std::int64_t timestamp,
                                      Offset limit);

  void forget_after(const disklog::Truncated& change);
  void forget_all(const disklog::Restarted& change);
  void load_snapshot();
  Status rebuild_producers();

  Offset compactable_end(WallMillis wall);
  bool worth_compacting(Offset end, WallMillis wall) const;
  struct Replacement {
    disklog::SegmentInfo info;
    disklog::SegmentIndex index;
    std::vector<std::uint32_t> versions;  // of the segments that it replaces
    Offset input_base;                    // of the first of those; below `info.base` if it replaces only the end of one
  };
  void replace_segments(Replacement made, port::FileId file);  // once `file` is synced
  void swap_in(const Replacement& replacement);
  void split_in(const Replacement& tail);
  Segment segment_of(const Replacement& replacement);
  void end_pass();
  struct Pass {  // of compaction
    Offset through, kept_by_all;
    bool begun = false, whole = true;  // begun: all of its files are written
  };

  PartitionId id_;
  StoreContext& context_;
  TopicSettings settings_;
  bool configured_ = false;  // `settings_` are the topic's; after a start they are the defaults for a moment
  std::string why_damaged_;
  bool removed_ = false;
  // Before its first batch a partition has neither directory nor files: thousands that nobody writes cost nothing.
  bool bare_ = false;

  std::vector<Segment> segments_;  // by base, never empty but in recovery
  Offset log_start_, flushed_start_, end_, flushed_, committed_;
  LeaderEpoch term_{-1}, flushed_epoch_{-1};
  NodeId vote_{-1};
  disklog::VoteFloor vote_floor_;
  bool leading_ = true;
  std::vector<disklog::EpochStart> epochs_;
  LeaderEpoch manifest_epoch_{-1};  // the last one that the newest manifest has
  std::vector<disklog::TimeMark> marks_;
  std::int64_t durable_mark_ms_ = -1;  // when a mark last went into the journal
  std::vector<disklog::ProducerHorizon> horizons_;
  std::size_t horizons_applied_ = 0;  // in recovery
  Producers producers_;
  std::list<EndedTransaction> long_transactions_;  // that search_aborted() followed beyond its range
  std::vector<Offset> snapshots_;                  // in files; the last may not be durable yet
  Offset durable_snapshot_{-1};                    // those up to it are on the disk, and so is what they tell of
  Offset confirmed_snapshot_{-1};                  // and a durable manifest names this one
  bool trim_waits_ = false;  // segments below log start wait for a checkpoint to confirm a snapshot
  std::uint64_t bytes_since_snapshot_ = 0;
  std::uint32_t next_version_ = 1;
  std::uint64_t truncations_ = 0;
  std::uint64_t truncation_ = 0;  // number of the change that is on its way to the disk; 0: none
  bool truncation_waits_ = false;

  Offset compacted_through_, kept_by_all_;
  Offset sealed_compacted_, durable_compacted_;  // compacted_through_ in the newest manifest, and in a durable one
  int compacting_ = 0;                           // new files that are being synced
  Pass pass_;
  Offset shed_through_;             // log start when the oldest segment was last rewritten
  std::uint64_t split_change_ = 0;  // number of the change that last split the oldest segment
  Offset released_;                 // release_below(); not stored, since the tier tells again after a start
  Offset unread_by_lake_ = no_lake;
  bool keeps_expired_for_lake_ = false;

  std::vector<PendingChunk> pending_;
  RecentBatches recent_;
  std::uint64_t pending_bytes_ = 0;
  std::uint64_t manifest_sequence_ = 0;  // of the newest written
  disklog::Twins manifest_twins_;
  bool manifest_dirty_ = false;  // the manifest lacks something that the journal has
  bool segments_dirty_ = false;  // segments hold something that no checkpoint covers
  bool consumed_ = false;        // somebody has read it since it was opened
  bool touched_ = false;         // since it was opened
  bool named_ = false;           // the directory's own entry is durable

  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  ReadHint hints_[4];
  std::size_t next_hint_ = 0;
};

}  // namespace edgelog::broker
