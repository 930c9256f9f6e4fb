#pragma once
// Reads and writes the tier's objects for a restore. Every call blocks, and repeats what fails for a moment.
#include <functional>

#include "cloud-broker/restore/findings.h"
#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/object.h"
#include "common/base/prng.h"
#include "common/bucket/bucket.h"

namespace edgelog::restore {

struct BucketAccess {
  bucket::Bucket& bucket;
  Prng random;               // for the keys of new objects
  std::size_t threads = 32;  // Each partition takes a few round trips, and there may be thousands.

  // Runs `work` for the numbers below `count`. After a failure it begins no more.
  Status in_parallel(std::size_t count, const std::function<Status(std::size_t)>& work) const;
};

// Pauses and returns true if a call that has failed in this way is to be repeated.
bool worth_repeating(const bucket::Failure& failure, int attempt);
template <class Call>
auto persistently(const Call& call) {
  for (int attempt = 0;; ++attempt)
    if (auto answer = call(); answer || !worth_repeating(answer.error(), attempt)) return answer;
}

// Whether the bucket answered, and lacks the object or has other bytes.
inline bool is_lost(const Error& error) { return error.code == Code::not_found || error.code == Code::corrupt; }

Result<std::vector<std::string>> list_keys(bucket::Bucket& bucket, const std::string& prefix);
// These two fall back on the spare.
Result<tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key);
Result<tier::Backup> fetch_backup(bucket::Bucket& bucket, const std::string& key);
// It checks every block.
Result<tier::ObjectReader> fetch_batches(bucket::Bucket& bucket, const tier::Entry& entry);
Result<Buffer> fetch_producers(bucket::Bucket& bucket, const std::string& key);

Status store_object(bucket::Bucket& bucket, const std::string& key, Bytes bytes);

}  // namespace edgelog::restore
