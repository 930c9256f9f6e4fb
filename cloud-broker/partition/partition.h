#pragma once
// One partition: a durable log of record batches with its producers, as request handlers and coordinators see it.
// Owned by the Store; lives from Store::open or create until remove. Shard thread only.
//
// Four offsets: end (appended), written (handed to the page cache: followers may read up to there), flushed (on this
// node's disk), committed (on the disks of a majority; on one node that is flushed). Clients read up to committed, and
// answers wait for it.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/log/manifest.h"
#include "cloud-broker/partition/settings.h"
#include "cloud-broker/producers/producers.h"
#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/time.h"

namespace edgelog::broker {

class PartitionLog;

// The vote of a replica that may have voted and acknowledged what is not on its disk any more. It votes for nobody
// until it has a copy of all (cloud-broker/raft, R6).
inline constexpr NodeId observer{-2};

// How far a replica is: the epoch of its last marker and the end of its log. What Raft compares.
struct LogPosition {
  LeaderEpoch epoch{-1};
  Offset end;
  auto operator<=>(const LogPosition&) const = default;
};

struct AppendResult {
  std::int16_t error = 0;  // Kafka's code; everything below is -1 unless 0
  Offset base_offset{-1};  // of a duplicate: where it was appended the first time
  Offset log_start{-1};
  Offset commit_at{-1};    // answer with acks=all once committed() >= this; holds for duplicates too
  bool duplicate = false;  // nothing was appended
};

struct ReadResult {
  std::int16_t error = 0;  // OFFSET_OUT_OF_RANGE(1), KAFKA_STORAGE_ERROR(56)
  Buffer batches;          // whole batches, the first one holds `from` or is the next after it; may be empty
  Offset next{-1};         // offset after the last batch in it, `from` if it is empty
};

struct EpochEnd {
  LeaderEpoch epoch{-1};
  Offset end{-1};
};

struct TimedOffset {
  std::int16_t error = 0;
  Offset offset{-1};  // -1: there is none
  std::int64_t timestamp = -1;
  LeaderEpoch epoch{-1};
};

enum class Appender : unsigned char {
  client,       // max.message.bytes and the producer rules hold
  coordinator,  // an internal log's own records
};

class Partition {
 public:
  explicit Partition(std::unique_ptr<PartitionLog> log);
  ~Partition();
  Partition(const Partition&) = delete;
  Partition& operator=(const Partition&) = delete;

  const PartitionId& id() const;
  // Not empty: the partition is damaged, says why, and answers KAFKA_STORAGE_ERROR(56) to everything.
  const std::string& damage() const;

  // `batch`: exactly one v2 batch, checked by the caller (lengths, CRC, records, timestamps). Its base offset
  // and leader epoch are stamped in place. Errors: 2 CORRUPT_MESSAGE (not one whole batch), 7 REQUEST_TIMED_OUT
  // (too much waits for the disk), 10 MESSAGE_TOO_LARGE, 18 RECORD_LIST_TOO_LARGE, 45 and 47 (producer rules,
  // producers/producers.h), 56 (damaged, or no space). After an append the caller's turn ends with
  // Store::end_of_turn().
  AppendResult append(MutableBytes batch, Appender appender, WallMillis wall);

  // False: reading so many bytes would not wait for the disk. True: they are being loaded, and `done` is called later,
  // even if the partition is gone by then.
  bool load(Offset from, std::size_t bytes, const std::function<void()>& done);
  // Whole batches from the one that holds `from`, all below `limit` (usually committed()), at most `bytes_max`,
  // but at least one if `at_least_one`. from > end() or < log_start(): error 1; limit <= from <= end(): empty.
  // Between log_start() and local_start(): error 56.
  // Every batch's CRC is checked; what does not match damages the partition and is not served.
  ReadResult read(Offset from, std::size_t bytes_max, bool at_least_one, Offset limit);

  Offset log_start() const;
  // Where this replica's records begin. From log_start() up to there they are only in the bucket, and read() and the
  // searches by time know nothing of them.
  Offset local_start() const;
  Offset flushed_start() const;  // log start as it is on this node's disk
  Offset end() const;
  Offset written() const;
  Offset flushed() const;
  Offset committed() const;    // high watermark
  Offset last_stable() const;  // committed(), or the start of the oldest transaction without a committed marker
  // The aborted transactions that overlap [from, to), by first offset. It may have to read the log, and fail.
  Result<std::vector<AbortedRange>> aborted(Offset from, Offset to) const;
  const Producers& producers() const;

  // Goes up with every election, and so with every start of a node that is alone; never back.
  LeaderEpoch leader_epoch() const;
  // OffsetForLeaderEpoch (KIP-279): the largest epoch <= `epoch` and where it ends; -1/-1: unknown.
  EpochEnd end_offset_for_epoch(LeaderEpoch epoch) const;
  LeaderEpoch epoch_at(Offset offset) const;  // of the batch at this offset; -1: none known

  // ListOffsets: the first record below `limit` whose timestamp is >= `timestamp`; and the one with the largest.
  TimedOffset offset_for_time(std::int64_t timestamp, Offset limit);
  TimedOffset max_timestamp(Offset limit);

  const TopicSettings& settings() const;
  void set_settings(const TopicSettings& settings);

  // DeleteRecords: moves log_start up to `offset` (<= committed()); durable with the next round. False: out of range.
  bool delete_records(Offset offset);

  // Of a leader: the offsets that are past their retention, and stay because a stop of the broker did not count.
  std::int64_t overdue(WallMillis wall) const;

  std::uint64_t size_bytes() const;
  std::size_t segment_count() const;
  std::size_t producer_count() const;

  // ---- For replication. Everything here is durable with the next round: Store::when_durable tells when. A store that
  // is not `replicated` (StoreConfig) does all of it by itself.
  LogPosition position() const;          // as appended
  LogPosition flushed_position() const;  // as it is on this node's disk
  // The latest epoch that this replica knows of, and whom it voted for in it (-1: nobody; or `observer`).
  LeaderEpoch term() const { return leader_epoch(); }
  NodeId vote() const;
  void note_vote(LeaderEpoch epoch, NodeId candidate, disklog::VoteFloor floor = {});
  const disklog::VoteFloor& vote_floor() const;  // set only where the vote is `observer`
  // Puts a leader's marker of its new epoch at the end.
  void begin_epoch(LeaderEpoch epoch, std::vector<NodeId> voters);
  // A follower's copy of it. It starts before the end where this log began after the epoch did.
  void add_marker(const disklog::EpochStart& marker);
  std::span<const disklog::EpochStart> epochs() const;
  // What is below log start stays until its segment goes. A follower that is behind reads it from kept_from() on; a new
  // copy begins at the batch that holds local start.
  ReadResult read_kept(Offset from, std::size_t bytes_max, Offset limit);
  Offset kept_from() const;
  Offset copy_start();
  // A follower's append: whole batches as the leader has them, of the last marker's epoch. `append_ms`: when the leader
  // took them. Errors: 2 (they do not follow, or are damaged), 7 (a truncation is under way), 56.
  std::int16_t append_replicated(Bytes batches, std::int64_t append_ms);
  // Retention and the expiry of producer ids are the leader's decisions; a follower takes over the log start with
  // delete_records and these.
  void set_leading(bool leading);
  std::span<const disklog::ProducerHorizon> horizons() const;
  void add_horizon(const disklog::ProducerHorizon& horizon);
  // A leader's producers, `count` of those above `after`, in the order of their ids; `last`: no_producer, if these are
  // all. An observer takes them over, since its copy of the log does not tell of those that retention and compaction
  // left behind, and with the last of them writes a snapshot; gives where. Once a checkpoint `remembers` that, no crash
  // takes them back.
  Buffer producers_after(ProducerId after, std::size_t count, ProducerId& last) const;
  Result<Offset> take_producers(Bytes producers, bool all);
  bool remembers(Offset snapshot) const;
  // Up to there a majority has it. The caller tells those who wait.
  void commit(Offset offset);

  PartitionLog& log() { return *log_; }  // for the Store

 private:
  std::unique_ptr<PartitionLog> log_;
};

}  // namespace edgelog::broker
