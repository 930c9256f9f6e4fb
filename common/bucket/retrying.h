#pragma once
// A bucket that repeats a request which failed for a passing reason, so that one 503 does not end long work.
#include <memory>

#include "common/bucket/bucket.h"

namespace edgelog::bucket {

// A call makes up to six attempts, and begins none after ten seconds. If the outcome of a conditional put is unknown,
// the object is read back: it counts as written if it has the same bytes.
std::shared_ptr<Bucket> with_retries(std::shared_ptr<Bucket> bucket);
// The same for a bucket that outlives the result.
std::shared_ptr<Bucket> with_retries(Bucket& bucket);

}  // namespace edgelog::bucket
