#pragma once
// Aborts the transactions that the bucket holds in part (torn_transactions.h). It copies the objects that have their
// records into the restore's generation, with abort markers in place of the commit markers. No offset changes.
#include <string>
#include <vector>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/restore/drivers/histories.h"

namespace edgelog::restore {

// What the operator has to know.
struct Rollbacks {
  std::vector<std::string> aborted, doubtful;
};

// One partition of the transaction coordinators' log: the bucket's copy, or else the batches of a backup file.
struct CoordinatorLog {
  const History* history = nullptr;
  Bytes batches = {};
  tier::Decision file_end = {};
};
using CoordinatorLogs = std::map<PartitionIndex, CoordinatorLog>;

struct Decisions {
  const broker::Controller& controller;  // It says which partitions are uploaded at all.
  WallMillis until;                      // about when the last upload was made
  CoordinatorLogs logs;
};

// `histories` are those that reach beyond the backup file, if there is one.
Result<Rollbacks> roll_back_torn(BucketAccess& access, const Decisions& decisions, Histories& histories);

}  // namespace edgelog::restore
