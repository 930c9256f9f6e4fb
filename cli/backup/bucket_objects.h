#pragma once
// Reads and writes the tier's objects for a restore. Every call blocks, and repeats what fails for a moment.
#include "cli/backup/generations.h"
#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/object.h"

namespace edgelog::backup {

// Whether the bucket answered, and lacks the object or has other bytes.
inline bool is_lost(const Error& error) { return error.code == Code::not_found || error.code == Code::corrupt; }

Result<broker::tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key);
Result<broker::tier::ObjectReader> fetch_batches(bucket::Bucket& bucket, const broker::tier::Entry& entry);
Result<Buffer> fetch_producers(bucket::Bucket& bucket, const std::string& key);

std::string fresh_key(const broker::Tier& latest, broker::tier::KeyKind kind);
Status store_object(bucket::Bucket& bucket, const std::string& key, Bytes bytes);

}  // namespace edgelog::backup
