#pragma once
// Decides which transactions a restore from the bucket aborts (docs/internals/decisions/backup.md). Each partition is
// uploaded at its own pace, so the bucket may hold a part of a committed transaction. The coordinators' log lists each
// transaction's partitions, and each manifest says which of a producer's markers its partition has. Pure.
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cloud-broker/tier/writers.h"
#include "cloud-broker/transaction/records.h"
#include "common/base/result.h"

namespace edgelog::restore {

// A producer's transactions from this decision on are aborted, in all partitions.
struct Rollback {
  std::string id;  // Its transactional id; empty if the bucket does not know it.
  broker::tier::Decision from;
  std::int64_t since_ms = 0;  // None of their records is older.
};

class TornTransactions {
 public:
  // Whether the bucket has all that the partition got of a transaction, or is not meant to.
  using Holds = std::function<bool(const broker::transaction::Participant&, ProducerId, broker::tier::Decision,
                                   WallMillis decided)>;

  TornTransactions(WallMillis backup_at, Holds holds);

  // Takes the batches of each partition of the coordinators' log in order, and then its end. A backup file has the
  // whole of each transaction that was decided below `file_end`.
  void begin_partition(broker::tier::Decision file_end) { file_end_ = file_end; }
  Status add(Bytes batches);
  void end_partition();

  // `predates_earlier_restore`: that restore did not keep the coordinators' log of the writer's records.
  std::optional<Rollback> rollback_of(const broker::tier::Writer& writer, bool predates_earlier_restore) const;
  // Only for a producer that the bucket's copy of the coordinators' log knows, or that abort_from() was told of.
  bool aborts(ProducerId producer, broker::tier::Decision decision) const;
  void abort_from(ProducerId producer, broker::tier::Decision decision);
  // The transactional ids whose earlier transactions may stay torn, and the time until which that is so.
  const std::map<std::string, WallMillis>& doubts() const { return doubts_; }

 private:
  struct Known {
    Rollback rollback;
    bool torn = false;      // `rollback` is final.
    bool prepared = false;  // by its latest record
    Offset proven{-1};      // Its latest transaction that is whole.
  };
  void add(const broker::transaction::Record& record, broker::tier::Decision at);

  // Older transactions stay as they are, since manifests have forgotten them.
  const std::int64_t oldest_checkable_ms_;
  const Holds holds_;
  std::map<ProducerId, Known> reading_, known_;  // of the partition under way, and of the others
  broker::tier::Decision next_;                  // in that partition
  broker::tier::Decision file_end_;
  Offset compacted_below_{-1};
  std::map<std::string, WallMillis> doubts_;
};

}  // namespace edgelog::restore
