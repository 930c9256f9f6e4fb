#include "cli/backup/histories.h"

#include <fmt/format.h>

#include <thread>

#include "cloud-broker/tier/keys.h"
#include "cloud-broker/tier/object.h"
#include "common/io/process.h"
#include "common/record/check.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;

Result<std::string> fetch_object(bucket::Bucket& bucket, const std::string& key) {
  auto object = persistently([&] { return bucket.get(key); });
  if (object.failed_with(bucket::Kind::missing))
    return Error{Code::not_found,
                 fmt::format("{}/{} is missing. If the original cluster still runs, it has replaced that object "
                             "meanwhile; run the restore again",
                             bucket.url(), key)};
  if (!object) return object.error();
  return std::move(object->bytes);
}

Result<tier::Manifest> fetch_manifest(bucket::Bucket& bucket, const std::string& key) {
  const auto stored = fetch_object(bucket, key);
  if (!stored) return stored.error();
  return tier::decode_manifest(as_bytes(*stored), key);
}

// Ends the manifest at `end`, which lies between two batches.
Status shorten(bucket::Bucket& bucket, tier::Manifest& manifest, Offset end) {
  const auto is_beyond = [end](const tier::Entry& entry) { return entry.base >= end; };
  std::erase_if(manifest.entries, is_beyond);
  ASSERT(!manifest.entries.empty());
  if (manifest.entries.back().page && manifest.entries.back().end > end) {
    const auto page = fetch_manifest(bucket, manifest.entries.back().key);
    if (!page) return page.error();
    manifest.entries.pop_back();
    manifest.entries.insert(manifest.entries.end(), page->entries.begin(), page->entries.end());
    std::erase_if(manifest.entries, is_beyond);
  }
  manifest.end = manifest.entries.back().end = end;
  std::erase_if(manifest.epochs, [end](const auto& epoch) { return epoch.start >= end; });
  manifest.producers.clear();
  return Ok{};
}

Result<std::optional<History>> inherit(bucket::Bucket& bucket, const std::string& generation, const HistoryWish& wish) {
  if (wish.source.manifest.empty()) return std::optional<History>();
  auto manifest = fetch_manifest(bucket, wish.source.manifest);
  if (!manifest) return manifest.error();
  Offset end = std::min(manifest->end, wish.end_max);
  for (const auto& epoch : manifest->epochs)
    if (epoch.epoch > wish.epoch_max) end = std::min(end, epoch.start);
  if (end < manifest->end && (end <= manifest->start || manifest->entries.empty())) return std::optional<History>();
  if (end < manifest->end) TRY(shorten(bucket, *manifest, end));

  History history{wish.source, std::move(*manifest), {}};
  history.tier.folder = tier::folder_name(generation, wish.partition, Offset{0});
  const auto put = [&](std::string& key, tier::KeyKind kind, const auto& encode) {
    key = tier::next_key(history.tier, io::random_seed(), kind);
    const Buffer bytes = encode();
    return persistently([&] { return bucket.put(key, as_text(bytes)); });
  };
  if (std::string& key = history.manifest.producers; !key.empty()) {
    const auto stored = fetch_object(bucket, key);
    if (!stored) return stored.error();
    auto snapshot = tier::decode_producers(as_bytes(*stored), key);
    if (!snapshot) return snapshot.error();
    history.producers = std::move(*snapshot);
    TRY(put(key, tier::KeyKind::producers, [&] { return tier::encode_producers(history.producers, end); }));
  }
  TRY(put(history.manifest.key, tier::KeyKind::manifest, [&] { return tier::encode(history.manifest); }));
  history.tier = tier::successor(history.tier, history.manifest, std::min(wish.source.epoch, wish.epoch_max));
  return std::optional(std::move(history));
}

Status read_object(bucket::Bucket& bucket, const tier::Entry& entry, Offset from, Batches& frame,
                   const std::function<Status(const Batches&)>& take) {
  const auto stored = fetch_object(bucket, entry.key);
  if (!stored) return stored.error();
  const Bytes bytes = as_bytes(*stored);
  const auto reader = tier::ObjectReader::open(entry, Buffer(bytes.begin(), bytes.end()));
  if (!reader) return reader.error();
  for (std::size_t block = 0; block < reader->blocks(); ++block) {
    const auto run = reader->run(block, from);
    if (!run) return run.error();
    const auto first = record::parse_header(run->batches);
    if (!first) continue;
    frame.segment = std::min(frame.segment, first->base_offset);
    frame.append_ms = run->append_ms;
    frame.batches = run->batches;
    TRY(take(frame));
  }
  return Ok{};
}

}  // namespace

Result<Histories> inherit_histories(bucket::Bucket& bucket, const std::string& generation,
                                    const std::vector<HistoryWish>& wishes) {
  // Each partition takes four round trips, and there may be thousands.
  constexpr std::size_t threads_max = 32;
  std::vector<Result<std::optional<History>>> results(wishes.size(), std::optional<History>());
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t index = next++; index < wishes.size(); index = next++)
      if (results[index] = inherit(bucket, generation, wishes[index]); !results[index]) next = wishes.size();
  };
  {
    std::vector<std::jthread> threads;
    while (threads.size() < std::min(threads_max, wishes.size())) threads.emplace_back(work);
  }
  Histories histories;
  for (std::size_t index = 0; index < wishes.size(); ++index) {
    if (!results[index]) return results[index].error();
    if (auto& history = *results[index]) histories.emplace(wishes[index].partition, std::move(*history));
  }
  return histories;
}

Status read_whole_copy(bucket::Bucket& bucket, const broker::TierKey& partition, const History& history,
                       const std::function<Status(const Batches&)>& take) {
  const Offset start = history.manifest.start;
  Batches frame{{partition.first, partition.second}, start, 0, {}};
  for (const tier::Entry& entry : history.manifest.entries) {
    if (!entry.page) {
      TRY(read_object(bucket, entry, start, frame, take));
      continue;
    }
    const auto page = fetch_manifest(bucket, entry.key);
    if (!page) return page.error();
    for (const tier::Entry& listed : page->entries) TRY(read_object(bucket, listed, start, frame, take));
  }
  return Ok{};
}

}  // namespace edgelog::backup
