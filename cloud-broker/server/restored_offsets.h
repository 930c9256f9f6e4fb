#pragma once
// Lowers committed offsets that point beyond what a restore brought back of their partition. A group would otherwise
// skip the records that take those offsets afterwards. Until an offset from before the restore is checked, the group
// service does not show it. Shard thread only.
#include <map>
#include <optional>
#include <utility>

#include "cloud-broker/server/transactions/transaction_calls.h"
#include "cloud-broker/server/world.h"

namespace edgelog::broker {

// The leader's side: the highest offset that a group can rightly have committed at the time `committed_at`.
Offset highest_valid_offset(const Store& store, const Partition& partition, WallMillis committed_at);

class RestoredOffsets {
 public:
  RestoredOffsets(World& world, TransactionCalls& calls) : world_(world), calls_(calls) {}

  void advance(At at);
  Instant deadline() const { return world_.groups.has_unchecked() ? check_at_ : never; }

 private:
  struct Question {
    std::uint64_t call = 0;
    std::optional<Offset> limit;
    int unanswered = 0;  // checks at which its partition had a leader
  };

  // Nothing: the answer is awaited.
  std::optional<Offset> limit_of(const PartitionId& partition, WallMillis committed_at);

  World& world_;
  TransactionCalls& calls_;
  // The answer depends on the time too: the leader's own restore may lie between the commits of two groups.
  std::map<std::pair<PartitionId, WallMillis>, Question> questions_;
  Instant check_at_{};
};

}  // namespace edgelog::broker
