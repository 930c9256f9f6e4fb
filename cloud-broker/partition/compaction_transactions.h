#pragma once
// What one pass of compaction knows about the transactions in the batches that it reads.
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cloud-broker/producers/transactions.h"

namespace edgelog::broker {

class CompactedTransactions {
 public:
  CompactedTransactions() = default;
  explicit CompactedTransactions(const std::vector<AbortedRange>& aborted) {
    for (const AbortedRange& range : aborted) first_by_marker_[{range.producer, range.marker}] = range.first;
  }

  bool aborted(const record::BatchHeader& data) const {
    const auto next = first_by_marker_.lower_bound({data.producer_id, data.base_offset});
    return next != first_by_marker_.end() && next->first.first == data.producer_id && next->second <= data.base_offset;
  }

  // These two see the pass's input in log order. Its output does not count: only some new files may replace old ones.
  void saw_records(const record::BatchHeader& data) {
    if (data.transactional()) with_records_.insert(data.producer_id);
  }
  bool ends_records(const record::BatchHeader& marker) { return with_records_.erase(marker.producer_id) > 0; }

 private:
  std::map<std::pair<ProducerId, Offset>, Offset> first_by_marker_;
  std::set<ProducerId> with_records_;
};

}  // namespace edgelog::broker
