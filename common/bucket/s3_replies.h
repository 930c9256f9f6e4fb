#pragma once
// What the replies of an S3 store mean. These functions are pure.
#include <span>

#include "common/bucket/open.h"
#include "common/bucket/transport.h"

namespace edgelog::bucket {

// Of a reply that is no success. `call` is "PUT s3://acme/log/a".
Failure failure_of(const Reply& reply, std::string_view call, const Settings& settings, WallMillis now);

struct Listing {
  Page page;
  std::string token;  // It leads to the next page, also from one without keys. It is empty after the last.
};

// A ListObjectsV2 result, with `prefix` taken off each key. Keys that we could not have written are left out.
std::optional<Listing> parse_listing(std::string_view xml, std::string_view prefix);

struct ObjectVersion {
  std::string key, id;  // The key is whole, with the prefix of the bucket's URL.
  bool is_latest = false, is_marker = false;
};

struct VersionPage {
  std::vector<ObjectVersion> versions;
  std::string next_query;  // What to append to the query for the next page. It is empty after the last.
};

// A ListObjectVersions result.
std::optional<VersionPage> parse_versions(std::string_view xml);
// The body of DeleteObjects, and the first failure that its answer reports.
std::string deletion_request(std::span<const ObjectVersion> versions);
std::optional<Failure> deletion_failure(std::string_view xml);
// Whether a lifecycle configuration deletes all old versions below `prefix`.
bool expires_old_versions(std::string_view xml, std::string_view prefix);

std::string bare_etag(std::string_view quoted);

}  // namespace edgelog::bucket
