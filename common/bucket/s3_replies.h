#pragma once
// What the replies of an S3 store mean. These functions are pure.
#include "common/bucket/open.h"
#include "common/bucket/transport.h"

namespace edgelog::bucket {

// Of a reply that is no success. `call` is "PUT s3://acme/log/a".
Failure failure_of(const Reply& reply, std::string_view call, const Settings& settings, WallMillis now);

// A ListObjectsV2 result, with `prefix` taken off each key. Keys that we could not have written are left out.
std::optional<Page> parse_listing(std::string_view xml, std::string_view prefix);

std::string bare_etag(std::string_view quoted);

}  // namespace edgelog::bucket
