#include "common/bucket/probe.h"

#include <fmt/format.h>

#include "common/bucket/retrying.h"
#include "common/io/process.h"

namespace edgelog::bucket {
namespace {

Failure misbehaves(const Bucket& bucket, std::string_view what) {
  return {Kind::refused, fmt::format("{}: the store {}", bucket.url(), what),
          "use a store that follows the S3 protocol, or a folder"};
}

// Whether a put whose condition is false is turned down.
Answer<bool> is_turned_down(Bucket& bucket, const std::string& key, const Condition& condition, const Limits& limits) {
  const auto put = bucket.put(key, "overwritten", condition, limits);
  if (put || put.failed_with(Kind::refused)) return false;
  if (put.failed_with(Kind::condition_failed)) return true;
  return put.error();
}

Answer<Abilities> try_object(Bucket& bucket, const std::string& key, const std::string& etag, const Limits& limits) {
  const auto part = bucket.get(key, Range{2, 3}, limits);
  if (part.failed_with(Kind::missing)) return misbehaves(bucket, "does not find an object that it has just stored");
  if (!part) return part.error();
  if (part->bytes != "gel") return misbehaves(bucket, "returns other bytes than it was given");
  const auto listed = TAKE(bucket.list(key, "", limits));
  if (listed.objects.size() != 1) return misbehaves(bucket, "does not list an object that it has just stored");
  const auto matching = bucket.put(key, "changed", Condition::if_match(etag), limits);
  if (!matching && !matching.failed_with(Kind::refused) && !matching.failed_with(Kind::condition_failed))
    return matching.error();
  const auto stale = TAKE(is_turned_down(bucket, key, Condition::if_match(etag), limits));
  const auto second = TAKE(is_turned_down(bucket, key, Condition::if_absent(), limits));
  return Abilities{second, matching && stale};
}

}  // namespace

Answer<Abilities> probe(Bucket& bucket, const Limits& limits) {
  const std::string key = fmt::format("probe/{:016x}", io::random_seed());
  const auto retrying = with_retries(bucket);
  const auto etag = retrying->put(key, "edgelog", {}, limits);
  if (etag.failed_with(Kind::unknown_outcome)) std::ignore = bucket.remove(key, limits);
  if (!etag) return etag.error();
  auto abilities = try_object(*retrying, key, *etag, limits);
  const auto removed = retrying->remove(key, limits);
  if (abilities && !removed) return removed.error();
  return abilities;
}

Answer<Ok> require_conditional_writes(Bucket& bucket, const Limits& limits) {
  const auto abilities = TAKE(probe(bucket, limits));
  if (abilities.honours_if_absent && abilities.honours_if_match) return Ok{};
  return Failure{Kind::refused,
                 fmt::format("{}: the store ignores conditional writes ({}), so two writers could overwrite each other",
                             bucket.url(), abilities.honours_if_absent ? "If-Match" : "If-None-Match"),
                 "use a folder, or a store that honours them, such as Amazon S3, SeaweedFS or MinIO"};
}

}  // namespace edgelog::bucket
