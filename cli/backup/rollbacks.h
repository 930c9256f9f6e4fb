#pragma once
// Aborts the transactions that the bucket holds in part (torn_transactions.h). It copies the objects that have their
// records into the restore's generation, with abort markers in place of the commit markers. No offset changes.
#include <string>
#include <vector>

#include "cli/backup/histories.h"
#include "cloud-broker/controller/controller.h"

namespace edgelog::backup {

// What the operator has to know.
struct Rollbacks {
  std::vector<std::string> aborted, doubtful;
};

// Takes the coordinators' log out of `histories`, since no transaction continues after a restore.
Result<Rollbacks> roll_back_torn(bucket::Bucket& bucket, const broker::Controller& controller, WallMillis backup_at,
                                 Histories& histories);

}  // namespace edgelog::backup
