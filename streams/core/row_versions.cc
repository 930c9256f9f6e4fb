#include "streams/core/row_versions.h"

#include <algorithm>
#include <vector>

namespace edgelog::streams {
namespace {

constexpr std::size_t version_overhead_bytes = 100;
constexpr std::size_t dropped_at_once_max = 20'000;  // They are deleted in one transaction.

// A version that only touches the period joins it if their counts are the same.
bool is_left_alone(Range stay, Range period, bool has_same_count) {
  return stay.to < period.from || (!has_same_count && (stay.to == period.from || stay.from == period.to));
}

}  // namespace

void RowVersions::insert(Key key, Stay stay) {
  const auto [version, is_new] = versions_.emplace(std::move(key), stay);
  if (!is_new) return;
  bytes_ += version->first.first.size() + version_overhead_bytes;
  if (version->first.second != no_time) changes_.emplace(version->first.second, &*version);
  if (stay.until != end_of_time) changes_.emplace(stay.until, &*version);
}

void RowVersions::add(const std::string& row, Range period, std::int64_t count) {
  if (period.empty() || count == 0) return;
  insert({row, period.from}, {period.to, count});
  unsaved_.emplace(row, period.from);
}

RowVersions::Versions::iterator RowVersions::erase(Versions::iterator version) {
  bytes_ -= version->first.first.size() + version_overhead_bytes;
  changes_.erase({version->first.second, &*version});
  changes_.erase({version->second.until, &*version});
  unsaved_.insert(version->first);
  return versions_.erase(version);
}

void RowVersions::remove(const Key& key) {
  if (const auto version = versions_.find(key); version != versions_.end()) erase(version);
}

// The versions of a row never overlap, and two that touch have different counts.
void RowVersions::set(const std::string& row, Range period, std::int64_t count) {
  if (period.empty()) return;
  auto version = versions_.lower_bound({row, period.from});
  if (version != versions_.begin() && std::prev(version)->first.first == row) --version;
  Range own = period;
  std::vector<std::pair<Range, std::int64_t>> rests;
  while (version != versions_.end() && version->first.first == row && version->first.second <= period.to) {
    const Range stay{version->first.second, version->second.until};
    const bool is_same = version->second.count == count;
    if (is_same && hull_of(stay, period) == stay) return;
    if (is_left_alone(stay, period, is_same)) {
      ++version;
      continue;
    }
    if (is_same) {
      own = hull_of(own, stay);
    } else {
      rests.emplace_back(Range{stay.from, period.from}, version->second.count);
      rests.emplace_back(Range{period.to, stay.to}, version->second.count);
    }
    version = erase(version);
  }
  for (const auto& [rest, earlier_count] : rests) add(row, rest, earlier_count);
  add(row, own, count);
}

RowVersions::Counts RowVersions::rows_with(std::string_view prefix) const {
  Counts rows;
  for (auto version = versions_.lower_bound({std::string(prefix), no_time});
       version != versions_.end() && version->first.first.starts_with(prefix); ++version)
    rows[version->first.first] = version->second.until == end_of_time ? version->second.count : 0;
  return rows;
}

void RowVersions::backdate(std::string_view prefix, Range period) {
  for (const auto& [row, count] : rows_with(prefix)) set(row, period, count);
}

RowVersions::Counts RowVersions::differences(Counts rows, std::string_view prefix) const {
  for (auto version = versions_.lower_bound({std::string(prefix), no_time});
       version != versions_.end() && version->first.first.starts_with(prefix); ++version) {
    if (version->second.until != end_of_time) continue;
    const auto row = rows.try_emplace(version->first.first, 0).first;
    if (row->second == version->second.count) rows.erase(row);
  }
  return rows;
}

std::map<std::string_view, std::int64_t> RowVersions::changes(Millis from, Millis to) const {
  std::map<std::string_view, std::int64_t> changes;
  for (auto change = changes_.lower_bound({std::min(from, to) + 1, nullptr});
       change != changes_.end() && change->first <= std::max(from, to); ++change) {
    const auto& [key, stay] = *change->second;
    const bool begins = key.second == change->first;
    changes[key.first] += begins == (from < to) ? stay.count : -stay.count;
  }
  std::erase_if(changes, [](const auto& change) { return change.second == 0; });
  return changes;
}

Millis RowVersions::drop_until(Millis time) {
  Millis last = no_time;
  for (auto version = versions_.begin(); version != versions_.end();) {
    const Millis until = version->second.until;
    if (until <= time) last = std::max(last, until);
    version = until <= time && unsaved_.size() < dropped_at_once_max ? erase(version) : std::next(version);
  }
  return last;
}

}  // namespace edgelog::streams
