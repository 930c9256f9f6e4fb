#pragma once
// The backups as a store of an erasure. It writes the requests beside the nightly backups that the server under `root`
// makes of the cluster, and lists the backups, the write-ahead log and the logs that a restore has set aside.
#include "cli/backup/destination.h"
#include "erase/run/remains.h"

namespace edgelog::backup {

std::unique_ptr<ops::erasing::Store> store_of_backups(ops::Cluster& cluster, Result<Path> root);

}  // namespace edgelog::backup
