#pragma once
// How a manifest changes on its way to the next version, and what is worth changing. Pure functions.
#include <cstddef>
#include <functional>
#include <optional>
#include <span>

#include "cloud-broker/tier/manifest.h"
#include "cloud-broker/tier/settings.h"

namespace edgelog::broker::tier {

// Entries that follow each other, by their numbers.
struct Stretch {
  std::size_t first = 0, count = 0;
};

// How far the bucket holds what a log with these epochs holds. That is less than `tier.end` only where a recovery has
// lost committed records, and others have taken their offsets.
Offset agreed_end(const Tier& tier, std::span<const disklog::EpochStart> epochs);

std::optional<std::size_t> entry_holding(const Manifest& manifest, Offset offset);
void cut_at(Manifest& manifest, Offset end);
// An object that holds `start` stays, with its deleted records.
void drop_below(Manifest& manifest, Offset start);
void replace(Manifest& manifest, Stretch old, Entry made);
// Puts the objects of the page in the place of its entry.
void open_page(Manifest& manifest, std::size_t entry, const Manifest& page);
// Moves older entries into a page with this key, once there are enough of them.
std::optional<Manifest> fold_page(Manifest& manifest, const Settings& settings, const std::string& key);

struct Retention {
  std::int64_t ms = -1, bytes = -1;  // as the topic's; negative: unlimited
  std::uint64_t untiered_bytes = 0;  // that follow the bucket's in the log
  std::function<std::int64_t(std::int64_t stamp_ms)> age_ms;
  Offset unread_by_lake{INT64_MAX};  // An object that reaches beyond it stays up to a week longer.

  // Whether an oldest object may go, of a tier that holds `tier_bytes` with it.
  bool takes(const Tier::Oldest& oldest, std::uint64_t tier_bytes) const;
  // An object spans at most about a tenth of the retention, in time and in size, since it is deleted whole.
  std::int64_t span_ms(const Settings& settings) const;
  std::uint64_t span_bytes(const Settings& settings) const;
};
// Where the log starts once retention has taken what it may. A page goes only as a whole.
Offset retained_start(const Manifest& manifest, const Retention& retention);
// The oldest small objects of one period that is over, if merging them is worth it.
std::optional<Stretch> mergeable(const Manifest& manifest, const Retention& retention, const Settings& settings);

}  // namespace edgelog::broker::tier
