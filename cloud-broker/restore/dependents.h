#pragma once
// Finds the transactions that build on aborted ones. When a producer takes over a partition of a group, it continues
// from its predecessor's offset and state. If the predecessor's transaction is aborted and its own is not, the input of
// the first is skipped for good. Both have then written the same key of a compacted log. Pure.
#include <map>
#include <set>

#include "cloud-broker/restore/torn_transactions.h"

namespace edgelog::restore {

class Dependents {
 public:
  explicit Dependents(TornTransactions& torn) : torn_(torn) {}

  // Takes the batches of one compacted partition in order, from the first that is aborted.
  Status add(Bytes batches);
  bool found() const { return found_; }  // whether it has added to what `torn` aborts

 private:
  struct Open {
    std::set<Buffer> keys;
    bool depends = false;
  };
  void end(const record::TransactionMarker& marker);

  TornTransactions& torn_;
  std::map<ProducerId, Open> open_;
  std::set<Buffer> aborted_keys_;  // of commits
  bool found_ = false;
};

}  // namespace edgelog::restore
