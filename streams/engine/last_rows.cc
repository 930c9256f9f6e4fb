#include "streams/engine/last_rows.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

constexpr std::size_t last_group_bytes = 112, last_row_bytes = 48;

}  // namespace

void LastRows::erase(Rows& rows, Rows::iterator first, Rows::iterator end) {
  for (auto row = first; row != end; ++row) bytes_ -= last_row_bytes + row->size();
  rows.erase(first, end);
}

void LastRows::add(std::string_view group, const StoredRow& row) {
  auto found = groups_.find(group);
  if (found == groups_.end()) {
    found = groups_.emplace(group, Rows()).first;
    bytes_ += last_group_bytes + group.size();
  }
  Rows& rows = found->second;
  oldest_ = std::min(oldest_, row.time());
  const auto replaced = [&](const std::string& other) { return row.replaces(unpacked(other)); };
  if (row.revision && !rows.empty() && unpacked(rows.back()).time() >= row.time())
    erase(rows, std::stable_partition(rows.begin(), rows.end(), std::not_fn(replaced)), rows.end());
  if (row.revision.retracted) return;
  auto place =
      std::ranges::upper_bound(rows, row.order(), {}, [](const std::string& other) { return unpacked(other).order(); });
  if (rows.end() - place >= static_cast<std::ptrdiff_t>(depth_) && !unpacked(*place).revision)
    return;  // newer rows stay for good
  place = rows.emplace(place);
  row.pack_into(*place);
  bytes_ += last_row_bytes + place->size();
  if (!row.revision && rows.size() > depth_)
    erase(rows, rows.begin(), std::min(place, rows.end() - static_cast<std::ptrdiff_t>(depth_)));
}

void LastRows::drop_before(Millis time) {
  if (oldest_ >= time) return;
  oldest_ = end_of_time;
  for (auto group = groups_.begin(); group != groups_.end();) {
    Rows& rows = group->second;
    erase(rows, rows.begin(),
          std::ranges::find_if(rows, [&](const std::string& row) { return unpacked(row).time() >= time; }));
    if (rows.empty()) {
      bytes_ -= last_group_bytes + group->first.size();
      group = groups_.erase(group);
    } else {
      oldest_ = std::min(oldest_, unpacked(rows.front()).time());
      ++group;
    }
  }
}

}  // namespace edgelog::streams
