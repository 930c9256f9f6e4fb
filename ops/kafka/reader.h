#pragma once
// Reads events by offset, without a consumer group. Checks each batch's CRC, and leaves out fences, transaction markers
// and the records of aborted transactions, and what was taken back.
#include "common/sites/selection.h"
#include "ops/kafka/cluster.h"
#include "ops/kafka/taken_back.h"
#include "ops/model/event.h"

namespace edgelog::ops {

// The offsets [from, to) of a partition.
struct Range {
  PartitionIndex partition;
  std::int64_t from = 0, to = 0;

  std::int64_t size() const { return std::max<std::int64_t>(0, to - from); }
};

// `edgelog restore --topic` writes with this producer epoch, which marks its batches as copies of earlier events.
inline constexpr ProducerEpoch copy_epoch{32'001};

// The first offset on the disk of the partition's leader. Earlier events are only in the bucket. It does not retry.
Result<std::int64_t> disk_start(Cluster& cluster, const std::string& topic, PartitionIndex partition);
// The error for offsets that a bucket has to deliver.
Error waits_for_bucket(const std::string& topic, const Range& range);

class Reader {
 public:
  using Visit = std::function<bool(const EventView&)>;            // false: stop after this event
  enum class Isolation : std::int8_t { uncommitted, committed };  // uncommitted: open and aborted transactions too
  explicit Reader(Cluster& cluster, Isolation isolation = Isolation::committed)
      : cluster_(cluster), isolation_(isolation) {}

  // Reads a part of the range and moves `range.from` behind it. Without an error it always moves, and it passes an
  // offset only if the leader has shown what is there (O11). Code::timeout: the offsets cannot be read yet.
  Status read_some(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max = 1 << 20);
  // The same, but it retries until the cluster's timeout.
  Status read_retrying(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max = 1 << 20);
  // Gets a checked batch, which any thread can unpack(). False: stop before this batch.
  using TakeBatch = std::function<Result<bool>(Bytes batch, const record::BatchHeader& header)>;
  // As read_retrying(), but by whole batches, which still have what was taken back. It is not for viewers.
  Status read_packed(const std::string& topic, Range& range, const TakeBatch& take, std::int64_t bytes_max);
  // Visits the events of `range` in batches that read_packed() gave.
  static Status unpack(std::string_view topic, Bytes batches, Range range, const TakenBack& taken_back,
                       const Visit& visit);
  // When the broker ended the transaction that `producer` has open at `range.from`. If one fetch does not reach the
  // marker, it returns nothing and moves `range.from` on; to the range's end if there is no such transaction.
  std::optional<std::int64_t> marker_time(const std::string& topic, Range& range, ProducerId producer,
                                          std::int64_t bytes_max);

  // Lets the broker leave out batches that have none of these tags. It may send any, so the caller still checks each
  // key. Without tags, or with too many, all batches are read.
  void select_sites(std::vector<sites::Tag> tags);
  // Lets the broker leave out batches that have no event in the period. The caller still checks each time.
  void select_period(sites::Period period) { period_ = period; }
  // How many offsets of the ranges the broker has sent, rather than left out.
  std::int64_t received() const { return received_; }
  // Whether retention has deleted a part of a range before it was read.
  bool was_overtaken() const { return was_overtaken_; }

  // Reads wait for a bucket until that time. Without this call, each waits for half a second.
  void wait_for_bucket_until(Instant deadline) { bucket_deadline_ = deadline; }
  // If the last read failed because the bucket has not delivered, this is where the leader's disk begins.
  std::optional<std::int64_t> bucket_end() const { return bucket_end_; }
  // Leaves out the events that `edgelog restore --topic` wrote.
  void skip_copies() { skips_copies_ = true; }
  // Uses this list instead of reading its own, so that one answer has one list.
  void share(TakenBack taken_back) { taken_back_ = std::move(taken_back); }

 private:
  struct Fetched;
  Result<Fetched> fetch(const std::string& topic, const Range& range, std::int64_t bytes_max, Duration wait);
  Result<Fetched> fetch_conclusive(const std::string& topic, const Range& range, std::int64_t bytes_max);
  bool hides(const std::string& topic, const record::BatchHeader& batch) const;
  Status skip_deleted(const std::string& topic, Range& range);
  Status read_batches(const std::string& topic, Range& range, const TakeBatch& take, std::int64_t bytes_max);
  Status retrying(const std::string& topic, const Range& range, const std::function<Status()>& read);
  const TakenBack& taken_back();

  Cluster& cluster_;
  const Isolation isolation_;
  record::Scratch scratch_;
  std::optional<TakenBack> taken_back_;
  std::optional<Instant> bucket_deadline_;
  std::optional<std::int64_t> bucket_end_;
  std::vector<sites::Tag> tags_;
  sites::Period period_;
  std::int64_t received_ = 0;
  bool was_overtaken_ = false;
  bool skips_copies_ = false;
};

}  // namespace edgelog::ops
