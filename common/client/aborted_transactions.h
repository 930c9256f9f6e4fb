#pragma once
// Tells which batches of a fetch a reader of committed records leaves out. A transaction is aborted from its first
// offset to its producer's next marker (KIP-98).
#include <map>
#include <set>

#include "common/record/batch.h"
#include "common/wire/fetch.h"

namespace edgelog::client {

class AbortedTransactions {
 public:
  explicit AbortedTransactions(const wire::FetchResponse::Topic::Partition& fetched) {
    if (!fetched.aborted_transactions) return;
    for (const auto& aborted : *fetched.aborted_transactions) ahead_[aborted.first_offset] = aborted.producer_id;
  }

  // Call it for each batch in order. It hides the markers too.
  bool hides(const record::BatchHeader& batch) {
    for (; !ahead_.empty() && ahead_.begin()->first <= batch.last_offset(); ahead_.erase(ahead_.begin()))
      open_.insert(ahead_.begin()->second);
    if (batch.control()) open_.erase(batch.producer_id);
    return batch.control() || (batch.transactional() && open_.contains(batch.producer_id));
  }

 private:
  std::map<Offset, ProducerId> ahead_;
  std::set<ProducerId> open_;
};

}  // namespace edgelog::client
