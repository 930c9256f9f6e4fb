#include "cli/backup/bucket_objects.h"

#include <fmt/format.h>

#include "common/io/process.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;

// Bits also flip on the way, and what a restore takes for lost, the sweep may delete. So it asks three times.
template <class T, class Decode>
Result<T> fetch_object(bucket::Bucket& bucket, const std::string& key, const Decode& decode) {
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    const auto object = persistently([&] { return bucket.get(key); });
    if (!object && !object.failed_with(bucket::Kind::missing)) return object.error();
    Result<T> decoded = object ? decode(as_bytes(object->bytes))
                               : Result<T>(Error{Code::not_found, fmt::format("{}/{} is missing", bucket.url(), key)});
    if (decoded || !is_lost(decoded.error()) || attempt == attempts_max) return decoded;
  }
}

}  // namespace

Result<tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key) {
  const auto decode = [&key](Bytes stored) { return tier::decode_manifest(stored, key); };
  auto first = fetch_object<tier::Manifest>(bucket, key, decode);
  if (first || !is_lost(first.error())) return first;
  auto spare = fetch_object<tier::Manifest>(bucket, tier::spare_key(key), decode);
  return spare || !is_lost(spare.error()) ? std::move(spare) : std::move(first);
}

Result<tier::ObjectReader> fetch_batches(bucket::Bucket& bucket, const tier::Entry& entry) {
  return fetch_object<tier::ObjectReader>(bucket, entry.key, [&entry](Bytes stored) -> Result<tier::ObjectReader> {
    auto reader = tier::ObjectReader::open(entry, Buffer(stored.begin(), stored.end()));
    for (std::size_t block = 0; reader && block < reader->blocks(); ++block) TRY(reader->run(block));
    return reader;
  });
}

Result<Buffer> fetch_producers(bucket::Bucket& bucket, const std::string& key) {
  return fetch_object<Buffer>(bucket, key, [&key](Bytes stored) { return tier::decode_producers(stored, key); });
}

std::string fresh_key(const broker::Tier& latest, tier::KeyKind kind) {
  return tier::next_key(latest, io::random_seed(), kind);
}

Status store_object(bucket::Bucket& bucket, const std::string& key, Bytes bytes) {
  TRY(persistently([&] { return bucket.put(key, as_text(bytes)); }));
  return Ok{};
}

}  // namespace edgelog::backup
