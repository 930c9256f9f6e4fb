#pragma once
// Tells the log how a backup went, for `edgelog status` and the alerts.
#include <optional>

#include "ops/kafka/cluster.h"
#include "ops/model/backups.h"

namespace edgelog::ops::cli {

struct BackupOutcome {
  enum class Schedule : std::uint8_t { unknown, nightly, stated };  // The last is from --every.

  Backups backups;
  Schedule schedule = Schedule::unknown;
  // The last good file on the log's disk, or an empty text. A run that cannot tell has no value.
  std::optional<std::string> beside_log = {};
};

Status record_backup(Cluster& cluster, BackupOutcome outcome);

}  // namespace edgelog::ops::cli
