#pragma once
// The records that say what has been taken back: requests to erase with their periods, and undone imports. A restore
// must not lose the later ones, so a file beside each series of backups has them too (docs/internals/formats.md,
// "Backup").
#include <map>
#include <string>

#include "cli/backup/destination.h"
#include "cloud-broker/controller/controller.h"
#include "cloud-broker/partition/store.h"
#include "ops/kafka/cluster.h"

namespace edgelog::backup {

// By topic and key. A request that was withdrawn has an empty value. The places of erased events are not among them,
// since a restored log gives its offsets out again.
using ErasureRecords = std::map<std::pair<std::string, std::string>, std::string>;

// Of a stopped broker's log.
Result<ErasureRecords> read_erasure_records(broker::Store& store, const broker::Controller& controller);

Path erasures_file(const Path& folder, const std::string& cluster_id);
// Replaces the file in that series by the cluster's records, unless there are none.
Status save_erasure_records(ops::Cluster& cluster, const Destination& series);
// Code::not_found: there is no such file.
Result<ErasureRecords> load_erasure_records(const Path& file, const std::string& identity);

}  // namespace edgelog::backup
