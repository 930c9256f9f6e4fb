#include "cli/backup/histories.h"

#include <fmt/format.h>

#include <set>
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

Status note_loss(Losses& losses, const tier::Entry& entry, const Error& error) {
  if (!is_lost(error)) return error;
  losses.push_back(fmt::format("offsets {} to {}, since {}", entry.base.value(), entry.end.value() - 1, error.what));
  return Ok{};
}

// NOLINTNEXTLINE(misc-no-recursion): only a manifest that stands in for a page has pages of its own.
Status visit_objects(bucket::Bucket& bucket, const tier::Manifest& manifest, Losses& losses,
                     const std::function<Status(const tier::Entry&)>& visit) {
  for (const tier::Entry& entry : manifest.entries) {
    if (!entry.page) {
      TRY(visit(entry));
    } else if (auto page = fetch_manifest(bucket, entry.key)) {
      tier::cut_at(*page, entry.end);
      TRY(visit_objects(bucket, *page, losses, visit));
    } else {
      TRY(note_loss(losses, entry, page.error()));
    }
  }
  return Ok{};
}

// Reading years of history would take too long, so this only looks whether each object exists.
Status find_missing(bucket::Bucket& bucket, History& history) {
  std::set<std::string> folders, listed;
  return visit_objects(bucket, history.manifest, history.losses, [&](const tier::Entry& entry) -> Status {
    if (const std::string folder = entry.key.substr(0, entry.key.rfind('/') + 1); folders.insert(folder).second) {
      const auto objects = persistently([&] { return bucket::list_all(bucket, folder, {}, SIZE_MAX); });
      if (!objects) return objects.error();
      for (const bucket::Info& object : *objects) listed.insert(object.key);
    }
    if (listed.contains(entry.key)) return Ok{};
    const auto object = fetch_batches(bucket, entry);  // The listing may be stale.
    return object ? Status(Ok{}) : note_loss(history.losses, entry, object.error());
  });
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
  if (fetched && !wish.source.whole) TRY(find_missing(bucket, history));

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

Status read_object(const tier::ObjectReader& reader, Offset from, Batches& frame,
                   const std::function<Status(const Batches&)>& take) {
  for (std::size_t block = 0; block < reader.blocks(); ++block) {
    const auto run = reader.run(block, from);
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

Result<Losses> read_whole_copy(bucket::Bucket& bucket, const broker::TierKey& partition, const History& history,
                               const std::function<Status(const Batches&)>& take) {
  const Offset start = history.manifest.start;
  Batches frame{{partition.first, partition.second}, start, 0, {}};
  Losses losses;
  TRY(visit_objects(bucket, history.manifest, losses, [&](const tier::Entry& entry) -> Status {
    const auto reader = fetch_batches(bucket, entry);
    return reader ? read_object(*reader, start, frame, take) : note_loss(losses, entry, reader.error());
  }));
  return losses;
}

}  // namespace edgelog::backup
