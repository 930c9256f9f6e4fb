#include "cli/backup/histories.h"

#include <fmt/format.h>

#include <thread>

#include "cli/backup/bucket_objects.h"
#include "cloud-broker/tier/edits.h"
#include "common/record/check.h"

namespace edgelog::backup {
namespace {

namespace tier = broker::tier;

// Each partition takes a few round trips, and there may be thousands.
Status in_parallel(std::size_t count, const std::function<Status(std::size_t)>& work) {
  constexpr std::size_t threads_max = 32;
  std::vector<Status> outcomes(count, Ok{});
  std::atomic<std::size_t> next{0};
  const auto serve = [&] {
    for (std::size_t index = next++; index < count; index = next++)
      if (outcomes[index] = work(index); !outcomes[index]) next = count;
  };
  {
    std::vector<std::jthread> threads;
    while (threads.size() < std::min(threads_max, count)) threads.emplace_back(serve);
  }
  for (Status& outcome : outcomes) TRY(std::move(outcome));
  return Ok{};
}

// Ends the manifest at `end`, which lies between two batches.
Status shorten(bucket::Bucket& bucket, tier::Manifest& manifest, Offset end) {
  const bool splits_entry = std::ranges::count(manifest.entries, end, &tier::Entry::end) == 0;
  tier::cut_at(manifest, end);
  std::erase_if(manifest.epochs, [end](const auto& epoch) { return epoch.start >= end; });
  if (!splits_entry || !manifest.entries.back().page) return Ok{};
  const auto page = fetch_manifest(bucket, manifest.entries.back().key);
  if (!page) return is_lost(page.error()) ? Status(Ok{}) : page.error();
  tier::open_page(manifest, manifest.entries.size() - 1, *page);
  return Ok{};
}

// What one partition has lost must not prevent the restore of all others.
Result<std::optional<History>> load(bucket::Bucket& bucket, const std::string& generation, const HistoryWish& wish) {
  if (wish.source.manifest.empty()) return std::optional<History>();
  auto fetched = fetch_manifest(bucket, wish.source.manifest);
  if (!fetched && !is_lost(fetched.error())) return fetched.error();
  History history{wish.source, fetched ? *fetched : tier::stand_in(wish.source, wish.source.end)};
  if (!fetched) history.damage = fetched.error().what;
  history.tier.folder = tier::folder_name(generation, wish.partition, Offset{0});
  history.tier.epoch = std::min(wish.source.epoch, wish.epoch_max);

  tier::Manifest& manifest = history.manifest;
  Offset end = std::min(manifest.end, wish.end_max);
  for (const auto& epoch : manifest.epochs)
    if (epoch.epoch > wish.epoch_max) end = std::min(end, epoch.start);
  if (end < manifest.end && (end <= manifest.start || manifest.entries.empty())) return std::optional<History>();
  if (end < manifest.end) TRY(shorten(bucket, manifest, end));
  if (!fetched && wish.source.whole) tier::drop_below(manifest, end);  // It would have to be read now.

  if (const std::string key = std::exchange(manifest.producers, {}); !key.empty()) {
    auto snapshot = fetch_producers(bucket, key);
    if (!snapshot && !is_lost(snapshot.error())) return snapshot.error();
    if (snapshot)
      history.producers = std::move(*snapshot);
    else
      history.producers_damage = snapshot.error().what;
  }
  return std::optional(std::move(history));
}

Status store(bucket::Bucket& bucket, History& history) {
  tier::Manifest& manifest = history.manifest;
  if (!history.producers.empty()) {
    manifest.producers = fresh_key(history.tier, tier::KeyKind::producers);
    TRY(store_object(bucket, manifest.producers, tier::encode_producers(history.producers, manifest.end)));
  }
  manifest.key = fresh_key(history.tier, tier::KeyKind::manifest);
  for (const std::string& copy : {manifest.key, tier::spare_key(manifest.key)})
    TRY(store_object(bucket, copy, tier::encode(manifest)));
  history.tier = tier::successor(history.tier, manifest, history.tier.epoch);
  return Ok{};
}

Status read_object(bucket::Bucket& bucket, const tier::Entry& entry, Offset from, Batches& frame,
                   const std::function<Status(const Batches&)>& take) {
  const auto reader = fetch_batches(bucket, entry);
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

std::string partition_name(const broker::Controller& controller, const broker::TierKey& partition) {
  const broker::Topic* const topic = controller.find(partition.first);
  return fmt::format("{}-{}", topic != nullptr ? topic->name : "?", partition.second.value());
}

Result<Histories> load_histories(bucket::Bucket& bucket, const std::string& generation,
                                 const std::vector<HistoryWish>& wishes) {
  std::vector<std::optional<History>> loaded(wishes.size());
  TRY(in_parallel(wishes.size(), [&](std::size_t index) -> Status {
    auto history = load(bucket, generation, wishes[index]);
    if (!history) return history.error();
    loaded[index] = std::move(*history);
    return Ok{};
  }));
  Histories histories;
  for (std::size_t index = 0; index < wishes.size(); ++index)
    if (auto& history = loaded[index]) histories.emplace(wishes[index].partition, std::move(*history));
  return histories;
}

Status store_histories(bucket::Bucket& bucket, Histories& histories) {
  std::vector<History*> all;
  for (auto& [partition, history] : histories) all.push_back(&history);
  return in_parallel(all.size(), [&](std::size_t index) { return store(bucket, *all[index]); });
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
