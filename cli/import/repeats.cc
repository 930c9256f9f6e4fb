#include "cli/import/repeats.h"

#include <algorithm>
#include <set>

namespace edgelog::ops::importing {

Repeats::Repeats(const Findings& file) : file_(file) {
  for (const auto& [name, device] : file.devices)
    for (const Changes::Change& change : device.changes.all()) times_.push_back(change.time_ms);
  std::ranges::sort(times_);
}

void Repeats::keep(std::string_view device, Changes::Change event) {
  constexpr std::size_t kept_max = 4'000'000;
  if (kept_ >= kept_max) return;
  ++kept_;
  const auto known = others_.find(device);
  (known == others_.end() ? others_[std::string(device)] : known->second).push_back(event);
}

void Repeats::add(std::string_view device, std::int64_t time_ms, std::string_view value) {
  if (std::ranges::binary_search(times_, time_ms)) keep(device, {time_ms, Changes::hash_of(value)});
}

void Repeats::add(const Findings& other) {
  for (const auto& [name, device] : other.devices) {
    if (file_.devices.contains(name)) continue;
    for (const Changes::Change& change : device.changes.all())
      if (std::ranges::binary_search(times_, change.time_ms)) keep(name, change);
  }
}

// Only devices with a common event are compared, since there may be thousands on both sides.
std::optional<Repeats::Pair> Repeats::find(const std::function<bool(const Pair&)>& are_two) const {
  if (others_.empty()) return std::nullopt;
  std::multimap<Changes::Change, const std::string*> by_change;
  for (const auto& [name, device] : file_.devices)
    for (const Changes::Change& change : device.changes.all()) by_change.emplace(change, &name);
  for (const auto& [other, kept] : others_) {
    // An event that was read from the lake twice counts once.
    const std::vector<Changes::Change> events(std::from_range, std::set<Changes::Change>(std::from_range, kept));
    std::map<const std::string*, int> common;
    for (const Changes::Change& event : events)
      for (auto [at, end] = by_change.equal_range(event); at != end; ++at)
        if (++common[at->second] == 3 && file_.devices.at(*at->second).changes.is_repeated_by(events) &&
            !are_two({*at->second, other}))
          return Pair{*at->second, other};
  }
  return std::nullopt;
}

}  // namespace edgelog::ops::importing
