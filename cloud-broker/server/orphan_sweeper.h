#pragma once
// Aborts open transactions that no coordinator knows, in the partitions led here. They appear when a partition and a
// coordinator's log were restored from different moments, and would block read_committed consumers for good.
//
// A transaction is unfinished at its coordinator from before its first record until after its last marker. So one that
// is open before and after all coordinators have denied it will never get a marker. Shard thread only.
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "cloud-broker/server/transactions/transaction_calls.h"
#include "cloud-broker/server/world.h"

namespace edgelog::broker {

class OrphanSweeper {
 public:
  using Abort = std::function<void(const PartitionId&, const record::TransactionMarker&)>;
  OrphanSweeper(World& world, TransactionCalls& calls, Abort abort)
      : world_(world), calls_(calls), abort_(std::move(abort)) {}

  void advance(Instant now);
  Instant deadline() const { return suspects_.empty() ? never : sweep_at_; }

 private:
  struct Key {
    PartitionId partition;
    transaction::Producer producer;
    Offset first;
    auto operator<=>(const Key&) const = default;
  };
  struct Inquiry {
    std::vector<std::uint64_t> calls;
    std::size_t denials = 0;
  };

  bool still_open(const Key& key) const;
  void ask(const Key& key, Inquiry& inquiry);
  void abort(const Key& key);

  World& world_;
  TransactionCalls& calls_;
  const Abort abort_;
  std::map<Key, Inquiry> suspects_;  // what was open at the last sweep
  Instant sweep_at_{};
  std::size_t turn_ = 0;
};

}  // namespace edgelog::broker
