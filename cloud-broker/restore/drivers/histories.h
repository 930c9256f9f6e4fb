#pragma once
// Reads the partitions' histories, and carries them into a restore's generation. Each gets a manifest of its own there,
// which names the earlier objects, so the restored cluster does not depend on manifests that the original may replace.
#include <functional>

#include "cloud-broker/restore/archive.h"
#include "cloud-broker/restore/drivers/bucket_objects.h"

namespace edgelog::restore {

// Visits the objects that end after `from`, in order. It adds the pages that are lost to `losses`.
Status visit_objects(bucket::Bucket& bucket, const tier::Manifest& manifest, Offset from, Losses& losses,
                     const std::function<Status(const tier::Entry&)>& visit);
// Adds the entry to `losses` if the error says that it is lost, and otherwise returns the error.
Status note_loss(Losses& losses, const tier::Entry& entry, const Error& error);

// Gives the batches from an offset on, in order. It passes over the objects that are lost, and returns them.
Result<Losses> read_history(bucket::Bucket& bucket, const broker::TierKey& partition, const History& history,
                            Offset from, const std::function<Status(const Batches&)>& take);

// Ends the history at `end`, which lies between two batches.
Status shorten(bucket::Bucket& bucket, History& history, Offset end);
// Writes each manifest as the next version of its `tier`.
Status store_histories(BucketAccess& access, Histories& histories);

}  // namespace edgelog::restore
