#pragma once
// Reads the groups' offsets in the bucket, for the sentences of restore/readers.h. These calls block.
#include "cloud-broker/cluster/survivor_history.h"
#include "cloud-broker/restore/drivers/bucket_objects.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::restore {

// Nothing: the groups' offsets are those of the file, and so of the same moment as its topics.
std::optional<broker::Rewind> rewind_of(const Plan& plan, Sources sources);
// Of `edgelog-broker recover`, as far as this broker knows.
broker::Rewind rewind_of(const broker::cluster::Survivor& survivor);

// Adds them to the plan's notes.
Status name_readers_ahead(bucket::Bucket& bucket, Sources sources, Plan& plan);
// For a recovery that continues from this broker and the bucket.
Result<std::vector<std::string>> readers_ahead_of(bucket::Bucket& bucket, const broker::Controller& metadata,
                                                  const broker::cluster::Survivor& survivor);

}  // namespace edgelog::restore
