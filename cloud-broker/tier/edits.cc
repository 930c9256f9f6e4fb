#include "cloud-broker/tier/edits.h"

#include <algorithm>
#include <utility>

#include "common/wire/lake_wait.h"

namespace edgelog::broker::tier {

namespace {

constexpr std::size_t merged_entries_min = 4;

std::vector<Entry>::iterator entry_at(Manifest& manifest, std::size_t number) {
  return manifest.entries.begin() + static_cast<std::ptrdiff_t>(number);
}

Entry summary_of(const Manifest& page) {
  Entry sum{page.key, true, page.entries.front().base, page.entries.back().end};
  sum.first_append_ms = page.entries.front().first_append_ms;
  for (const Entry& each : page.entries) {
    sum.bytes += each.bytes;
    sum.stored_bytes += each.stored_bytes;
    sum.max_timestamp = std::max(sum.max_timestamp, each.max_timestamp);
    sum.last_append_ms = std::max(sum.last_append_ms, each.last_append_ms);
  }
  return sum;
}

}  // namespace

Offset agreed_end(const Tier& tier, std::span<const disklog::EpochStart> epochs) {
  const auto later = std::ranges::upper_bound(epochs, tier.epoch, {}, &disklog::EpochStart::epoch);
  return later == epochs.end() ? tier.end : std::min(tier.end, later->start);
}

std::optional<std::size_t> entry_holding(const Manifest& manifest, Offset offset) {
  const auto found = std::ranges::upper_bound(manifest.entries, offset, {}, &Entry::end);
  if (found == manifest.entries.end() || found->base > offset) return std::nullopt;
  return static_cast<std::size_t>(found - manifest.entries.begin());
}

void cut_at(Manifest& manifest, Offset end) {
  if (end >= manifest.end) return;
  std::erase_if(manifest.entries, [end](const Entry& entry) { return entry.base >= end; });
  if (!manifest.entries.empty()) manifest.entries.back().end = end;
  manifest.start = std::min(manifest.start, end);
  manifest.end = end;
  manifest.producers.clear();
}

void drop_below(Manifest& manifest, Offset start) {
  manifest.start = std::max(manifest.start, start);
  manifest.end = std::max(manifest.end, start);
  std::erase_if(manifest.entries, [&](const Entry& entry) { return entry.end <= manifest.start; });
}

void replace(Manifest& manifest, Stretch old, Entry made) {
  manifest.end = std::max(manifest.end, made.end);
  const auto place = manifest.entries.erase(entry_at(manifest, old.first), entry_at(manifest, old.first + old.count));
  manifest.entries.insert(place, std::move(made));
}

void open_page(Manifest& manifest, std::size_t entry, const Manifest& page) {
  Manifest listed = page;
  cut_at(listed, manifest.entries.at(entry).end);
  const auto place = manifest.entries.erase(entry_at(manifest, entry));
  manifest.entries.insert(place, listed.entries.begin(), listed.entries.end());
}

// The first entries stay where retention sees them, and the last ones where merging does.
std::optional<Manifest> fold_page(Manifest& manifest, const Settings& settings, const std::string& key) {
  const std::size_t size = settings.page_entries, newest_kept = size / 4 + 1;
  std::size_t first = 0;
  while (first < size && first < manifest.entries.size() && !manifest.entries[first].page) ++first;
  for (std::size_t at = first; at + newest_kept < manifest.entries.size(); ++at) {
    if (manifest.entries[at].page) first = at + 1;
    if (at + 1 - first < size) continue;
    Manifest page{key, manifest.entries[first].base, manifest.entries[at].end, {}, {}, {}};
    page.entries.assign(entry_at(manifest, first), entry_at(manifest, at + 1));
    replace(manifest, {first, size}, summary_of(page));
    return page;
  }
  return std::nullopt;
}

bool Retention::takes(const Tier::Oldest& oldest, std::uint64_t tier_bytes) const {
  const std::int64_t extra_ms = oldest.end > unread_by_lake ? wire::lake_wait_ms_max : 0;
  if (ms >= 0 && oldest.append_ms >= 0 && age_ms(oldest.append_ms) - extra_ms > ms) return true;
  return bytes >= 0 && tier_bytes - oldest.bytes + untiered_bytes >= static_cast<std::uint64_t>(bytes);
}

std::int64_t Retention::span_ms(const Settings& settings) const {
  const std::int64_t longest = to_millis(settings.merge_period);
  return ms < 0 ? longest : std::clamp<std::int64_t>(ms / 10, 1, longest);
}

std::uint64_t Retention::span_bytes(const Settings& settings) const {
  if (bytes < 0) return settings.object_bytes;
  return std::min(std::max(static_cast<std::uint64_t>(bytes) / 10, settings.block_bytes), settings.object_bytes);
}

Offset retained_start(const Manifest& manifest, const Retention& retention) {
  std::uint64_t bytes = 0;
  for (const Entry& entry : manifest.entries) bytes += entry.bytes;
  Offset start = manifest.start;
  for (const Entry& entry : manifest.entries) {
    if (!retention.takes({entry.base, entry.end, entry.bytes, entry.last_append_ms}, bytes)) break;
    bytes -= entry.bytes;
    start = entry.end;
  }
  return start;
}

std::optional<Stretch> mergeable(const Manifest& manifest, const Retention& retention, const Settings& settings) {
  const std::int64_t period_ms = retention.span_ms(settings);
  const auto& entries = manifest.entries;
  for (std::size_t first = 0; first < entries.size(); ++first) {
    const std::int64_t period = entries[first].last_append_ms / period_ms;
    if (period >= entries.back().last_append_ms / period_ms) break;
    std::uint64_t bytes = 0, stored_bytes = 0;
    std::size_t end = first;
    for (; !entries[end].page && entries[end].last_append_ms / period_ms == period; ++end) {
      bytes += entries[end].bytes;
      stored_bytes += entries[end].stored_bytes;
      if (bytes > retention.span_bytes(settings) || stored_bytes > settings.object_stored_bytes) break;
    }
    if (end - first >= merged_entries_min) return Stretch{first, end - first};
  }
  return std::nullopt;
}

}  // namespace edgelog::broker::tier
