#include "cloud-broker/restore/drivers/bucket_objects.h"

#include <fmt/format.h>
#include <poll.h>

#include <atomic>
#include <thread>

namespace edgelog::restore {
namespace {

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

template <class T, class Decode>
Result<T> fetch_either_copy(bucket::Bucket& bucket, const std::string& key, const Decode& decode) {
  auto first = fetch_object<T>(bucket, key, decode);
  if (first || !is_lost(first.error())) return first;
  auto spare = fetch_object<T>(bucket, tier::spare_key(key), decode);
  return spare || !is_lost(spare.error()) ? std::move(spare) : std::move(first);
}

}  // namespace

Status BucketAccess::in_parallel(std::size_t count, const std::function<Status(std::size_t)>& work) const {
  std::vector<Status> outcomes(count, Ok{});
  std::atomic<std::size_t> next{0};
  const auto serve = [&] {
    for (std::size_t index = next++; index < count; index = next++)
      if (outcomes[index] = work(index); !outcomes[index]) next = count;
  };
  {
    std::vector<std::jthread> helpers;
    while (helpers.size() + 1 < std::min(threads, count)) helpers.emplace_back(serve);
    serve();
  }
  for (Status& outcome : outcomes) TRY(std::move(outcome));
  return Ok{};
}

bool worth_repeating(const bucket::Failure& failure, int attempt) {
  constexpr int attempts_max = 8;
  if (failure.kind != bucket::Kind::transient && failure.kind != bucket::Kind::unknown_outcome) return false;
  if (attempt + 1 >= attempts_max) return false;
  ::poll(nullptr, 0, 50 << attempt);
  return true;
}

Result<std::vector<std::string>> list_keys(bucket::Bucket& bucket, const std::string& prefix) {
  std::vector<std::string> keys;
  for (std::string after;;) {
    const auto page = persistently([&] { return bucket.list(prefix, after); });
    if (!page) return page.error();
    for (const bucket::Info& object : page->objects) keys.push_back(object.key);
    if (page->next.empty()) return keys;
    after = page->next;
  }
}

Result<tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key) {
  return fetch_either_copy<tier::Manifest>(bucket, key,
                                           [&key](Bytes stored) { return tier::decode_manifest(stored, key); });
}

Result<tier::Backup> fetch_backup(bucket::Bucket& bucket, const std::string& key) {
  return fetch_either_copy<tier::Backup>(bucket, key,
                                         [&key](Bytes stored) { return tier::decode_backup(stored, key); });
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

Status store_object(bucket::Bucket& bucket, const std::string& key, Bytes bytes) {
  TRY(persistently([&] { return bucket.put(key, as_text(bytes)); }));
  return Ok{};
}

}  // namespace edgelog::restore
