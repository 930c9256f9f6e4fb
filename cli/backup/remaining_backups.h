#pragma once
// What an erasure does about backups: it stores its request beside them, and lists them as copies that remain.
#include "cli/backup/destination.h"
#include "cli/erase/remains.h"

namespace edgelog::backup {

// Writes the cluster's erasures beside the nightly backups that the server under `root` makes of it. Returns their
// folder and rules. Code::not_found: this machine makes none.
Result<Destination> store_beside_backups(ops::Cluster& cluster, const Path& root);

// The backups, the write-ahead log, and the logs that a restore has set aside. Each further backup has the events too,
// until the log loses them at `in_log_until_ms`, which may be unknown.
ops::erasing::Remainders remainders_in_backups(ops::Cluster& cluster, const Result<Destination>& nightly,
                                               std::int64_t in_log_until_ms);

}  // namespace edgelog::backup
