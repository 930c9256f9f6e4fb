#include "cloud-broker/restore/drivers/histories.h"

#include <algorithm>

#include "cloud-broker/tier/edits.h"
#include "common/record/check.h"

namespace edgelog::restore {
namespace {

Status store_history(bucket::Bucket& bucket, History& history, Prng random) {
  tier::Manifest& manifest = history.manifest;
  manifest.producers.clear();
  if (!history.producers.empty()) {
    manifest.producers = tier::next_key(history.tier, random.next(), tier::KeyKind::producers);
    TRY(store_object(bucket, manifest.producers, tier::encode_producers(history.producers, manifest.end)));
  }
  manifest.key = tier::next_key(history.tier, random.next(), tier::KeyKind::manifest);
  for (const std::string& copy : {manifest.key, tier::spare_key(manifest.key)})
    TRY(store_object(bucket, copy, tier::encode(manifest)));
  history.tier = tier::successor(history.tier, manifest, history.tier.epoch);
  return Ok{};
}

// Each object becomes a segment, so that retention finds about the same ages.
Status read_object(const tier::ObjectReader& reader, Offset from, const broker::PartitionId& partition,
                   const std::function<Status(const Batches&)>& take) {
  Batches frame{partition, Offset{INT64_MAX}, 0, {}};
  for (std::size_t block = 0; block < reader.blocks(); ++block) {
    const auto run = TAKE(reader.run(block, from));
    const auto first = record::parse_header(run.batches);
    if (!first) continue;
    frame.segment = std::min(frame.segment, first->base_offset);
    frame.append_ms = run.append_ms;
    frame.batches = run.batches;
    TRY(take(frame));
  }
  return Ok{};
}

}  // namespace

Status note_loss(Losses& losses, const tier::Entry& entry, const Error& error) {
  if (!is_lost(error)) return error;
  losses.push_back({entry.base, entry.end, error.what});
  return Ok{};
}

// NOLINTNEXTLINE(misc-no-recursion): only a manifest that stands in for a page has pages of its own.
Status visit_objects(bucket::Bucket& bucket, const tier::Manifest& manifest, Offset from, Losses& losses,
                     const std::function<Status(const tier::Entry&)>& visit) {
  for (const tier::Entry& entry : manifest.entries) {
    if (entry.end <= from) continue;
    if (!entry.page) {
      TRY(visit(entry));
    } else if (auto page = fetch_manifest(bucket, entry.key)) {
      tier::cut_at(*page, entry.end);
      TRY(visit_objects(bucket, *page, from, losses, visit));
    } else {
      TRY(note_loss(losses, entry, page.error()));
    }
  }
  return Ok{};
}

Result<Losses> read_history(bucket::Bucket& bucket, const broker::TierKey& partition, const History& history,
                            Offset from, const std::function<Status(const Batches&)>& take) {
  Losses losses;
  TRY(visit_objects(bucket, history.manifest, from, losses, [&](const tier::Entry& entry) -> Status {
    const auto reader = fetch_batches(bucket, entry);
    return reader ? read_object(*reader, from, {partition.first, partition.second}, take)
                  : note_loss(losses, entry, reader.error());
  }));
  return losses;
}

Status shorten(bucket::Bucket& bucket, History& history, Offset end) {
  tier::Manifest& manifest = history.manifest;
  if (end >= manifest.end) return Ok{};
  const bool splits_entry = std::ranges::count(manifest.entries, end, &tier::Entry::end) == 0;
  tier::cut_at(manifest, end);
  manifest.writers.clear();
  history.producers.clear();
  std::erase_if(manifest.epochs, [end](const auto& epoch) { return epoch.start >= end; });
  if (!splits_entry || manifest.entries.empty() || !manifest.entries.back().page) return Ok{};
  const auto page = fetch_manifest(bucket, manifest.entries.back().key);
  if (!page) return is_lost(page.error()) ? Status(Ok{}) : page.error();
  tier::open_page(manifest, manifest.entries.size() - 1, *page);
  return Ok{};
}

Status store_histories(BucketAccess& access, Histories& histories) {
  std::vector<std::pair<History*, Prng>> all;
  for (auto& [partition, history] : histories) all.emplace_back(&history, Prng(access.random.next()));
  return access.in_parallel(all.size(), [&](std::size_t index) {
    return store_history(access.bucket, *all[index].first, all[index].second);
  });
}

}  // namespace edgelog::restore
