#include "cli/backup/bucket_objects.h"

#include <fmt/format.h>

#include "common/io/process.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;

Result<Buffer> fetch_object(bucket::Bucket& bucket, const std::string& key) {
  const auto object = persistently([&] { return bucket.get(key); });
  if (object.failed_with(bucket::Kind::missing))
    return Error{Code::not_found, fmt::format("{}/{} is missing", bucket.url(), key)};
  if (!object) return object.error();
  const Bytes bytes = as_bytes(object->bytes);
  return Buffer(bytes.begin(), bytes.end());
}

}  // namespace

Result<tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key) {
  const auto fetch_copy = [&](const std::string& copy) -> Result<tier::Manifest> {
    const auto stored = fetch_object(bucket, copy);
    if (!stored) return stored.error();
    return tier::decode_manifest(*stored, key);
  };
  auto first = fetch_copy(key);
  if (first || !is_lost(first.error())) return first;
  auto spare = fetch_copy(tier::spare_key(key));
  return spare || !is_lost(spare.error()) ? std::move(spare) : std::move(first);
}

Result<tier::ObjectReader> fetch_batches(bucket::Bucket& bucket, const tier::Entry& entry) {
  auto stored = fetch_object(bucket, entry.key);
  if (!stored) return stored.error();
  return tier::ObjectReader::open(entry, std::move(*stored));
}

Result<Buffer> fetch_producers(bucket::Bucket& bucket, const std::string& key) {
  const auto stored = fetch_object(bucket, key);
  if (!stored) return stored.error();
  return tier::decode_producers(*stored, key);
}

std::string fresh_key(const broker::Tier& latest, tier::KeyKind kind) {
  return tier::next_key(latest, io::random_seed(), kind);
}

Status store_object(bucket::Bucket& bucket, const std::string& key, Bytes bytes) {
  TRY(persistently([&] { return bucket.put(key, as_text(bytes)); }));
  return Ok{};
}

}  // namespace edgelog::backup
