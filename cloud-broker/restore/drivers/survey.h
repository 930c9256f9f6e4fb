#pragma once
// Reads what a bucket has for a restore. It lists each partition's folder, since any metadata may be older than the
// newest manifest (R1). It changes nothing, and blocks.
#include "cloud-broker/restore/drivers/bucket_objects.h"
#include "cloud-broker/restore/outline.h"

namespace edgelog::restore {

Result<FoundGeneration> read_generation(bucket::Bucket& bucket, const std::string& name);
Result<std::vector<FoundGeneration>> read_generations(bucket::Bucket& bucket);

// `file` may be null. If `generation` is empty, the timeline is that of the cluster which was in use last.
// Code::not_found: the bucket has nothing of the file's cluster.
Result<Findings> survey(const BucketAccess& access, const Outline* file, const std::string& generation);

// Whether the timeline's cluster still runs and has replaced its backup, so that what seems lost may only have moved.
Result<bool> has_moved_on(bucket::Bucket& bucket, const Findings& findings);
// The time until which another cluster may be using one of these generations, or 0.
Result<WallMillis> in_use_until(bucket::Bucket& bucket, const std::vector<std::string>& generations, WallMillis wall);

}  // namespace edgelog::restore
