#pragma once
// What a partition knows about transactions: which are open, which were aborted, and each producer's last marker.
// It is derived from the log, like Producers, which owns it. Shard thread only.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "common/record/transaction_marker.h"

namespace edgelog::broker {

struct OpenTransaction {
  Offset first;
  ProducerEpoch epoch;
  std::int64_t timestamp = -1;  // of its latest batch
};

struct AbortedRange {
  ProducerId producer;
  Offset first, marker;
  Offset oldest_open;  // no transaction that ends later begins below it, which bounds searches
};

struct EndedTransaction {
  AbortedRange range;
  bool committed = false;
};

struct LastMarker {
  Offset offset{-1};    // -1: there is none
  Offset decision{-1};  // like coordinator_epoch, not changed by an operator's abort
  ProducerEpoch epoch{-1};
  LeaderEpoch coordinator_epoch{-1};
  std::int64_t timestamp = -1;
};

class Transactions {
 public:
  // Kafka's error code for a data batch that must not be appended: 47 (fenced), 48 (it does not belong to its
  // producer's open transaction); otherwise 0.
  std::int16_t check(const record::BatchHeader& batch) const;
  // A transactional data batch, or a marker, was appended.
  void apply(const record::BatchHeader& batch);
  void apply(const record::BatchHeader& batch, const record::TransactionMarker& marker);

  // The last stable offset. Forgets the transactions whose markers are below the high watermark.
  Offset stabilize(Offset high_watermark);
  // The ranges that overlap [from, to), sorted by first offset.
  std::vector<AbortedRange> aborted(Offset from, Offset to) const;
  const OpenTransaction* open(ProducerId producer) const;
  const std::map<ProducerId, OpenTransaction>& all_open() const { return open_; }
  LastMarker last_marker(ProducerId producer) const;
  std::set<ProducerId> producers() const;
  bool empty() const { return open_.empty() && ending_.empty() && aborted_count() == 0 && markers_.empty(); }

  // No aborted record below `offset` can be read any more.
  void forget_aborted(Offset offset);
  // Keeps the newest `count` ranges. Whoever finds that many must look in the log for those before oldest_abort().
  void limit_aborted(std::size_t count);
  std::size_t aborted_count() const { return aborted_.size() - forgotten_; }
  Offset oldest_abort() const { return remembered().front().marker; }
  // Drops the last markers of expired producers, and returns their number.
  std::size_t forget_markers(const std::function<bool(ProducerId)>& expired);
  // The last markers of at most `count` producers in (after, through]; lowers `through` if there are more. A replica
  // derives everything else from its own log.
  Transactions page(ProducerId after, std::size_t count, ProducerId& through) const;
  void take_over(const Transactions& page, Offset end);

  void encode(Buffer& out) const;  // appends
  static std::optional<Transactions> decode(Bytes bytes);

 private:
  std::span<const AbortedRange> remembered() const { return std::span(aborted_).subspan(forgotten_); }
  void forget_oldest(std::size_t count);

  std::map<ProducerId, OpenTransaction> open_;
  std::set<Offset> open_firsts_;
  std::map<Offset, Offset> ending_;    // marker to first offset, until the marker is committed
  std::vector<AbortedRange> aborted_;  // by marker
  std::size_t forgotten_ = 0;          // at the front of aborted_; they are erased many at a time
  std::map<ProducerId, LastMarker> markers_;
};

}  // namespace edgelog::broker
