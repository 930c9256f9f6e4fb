#include "lake/reader/lost_ranges.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/base/hash.h"

namespace edgelog::ops {
namespace {

PartitionIndex index_of_lost(std::size_t entry) { return PartitionIndex{-1 - static_cast<std::int32_t>(entry)}; }

std::int64_t checksum_of_lost(AllLostRows some) {
  std::string written;
  for (const lake::LostRows& lost : some) written += fmt::format("{} {} {} ", lost.partition, lost.from, lost.to);
  return some.empty() ? 0 : static_cast<std::int64_t>(fnv1a(written) & 0xffff'ffff);
}

// A cursor has read nothing of a partition that it lacks. A restore advances the epochs of all partitions,
// so the first can stand in for another.
EpochOffset place_in(const Bookmark& cursor, std::int64_t partition) {
  const auto index = static_cast<std::size_t>(partition);
  EpochOffset place = index < cursor.places.size() ? cursor.places[index] : EpochOffset{.offset = 0};
  if (place.epoch.value() < 0 && !cursor.places.empty()) place.epoch = cursor.places[0].epoch;
  return place;
}

bool was_made_before(const Bookmark& cursor, const lake::LostRows& lost) {
  return cursor.age != Bookmark::Age::present_epochs && lost.came_after(place_in(cursor, lost.partition).epoch.value());
}

// For a cursor from before this restore. Each earlier one that it also precedes has taken it back to its fork.
std::int64_t offset_at_restore(const Bookmark& cursor, AllLostRows all, std::size_t entry) {
  std::int64_t offset = place_in(cursor, all[entry].partition).offset;
  for (const lake::LostRows& earlier : all.first(entry))
    if (earlier.partition == all[entry].partition && was_made_before(cursor, earlier))
      offset = std::min(offset, earlier.from);
  return offset;
}

std::int64_t stored_position(const Bookmark& cursor, const lake::LostRows& lost, std::size_t entry) {
  if (cursor.positions.empty()) return cursor.side == &Range::from ? lost.to : lost.from;
  return lost.to - (entry + 2 < cursor.positions.size() ? cursor.positions[entry + 2] : 0);
}

}  // namespace

std::vector<Range> lost_ranges(AllLostRows all) {
  std::vector<Range> ranges;
  for (const lake::LostRows& lost : all) ranges.push_back({index_of_lost(ranges.size()), lost.from, lost.to});
  return ranges;
}

const lake::LostRows* find_lost_rows(AllLostRows all, PartitionIndex partition) {
  const auto entry = static_cast<std::size_t>(-1 - partition.value());
  return is_lost(partition) && entry < all.size() ? &all[entry] : nullptr;
}

Range in_own_partition(AllLostRows all, Range range) {
  if (const lake::LostRows* const lost = find_lost_rows(all, range.partition))
    range.partition = PartitionIndex{static_cast<std::int32_t>(lost->partition)};
  return range;
}

PartitionIndex range_of_row(AllLostRows all, const StoredRow& row) {
  const auto found = std::ranges::find_if(all, [&row](const lake::LostRows& lost) {
    return row.partition == lost.partition && row.stored_ms < lost.stored_before_ms && row.offset >= lost.from &&
           row.offset < lost.to;
  });
  if (found == all.end()) return PartitionIndex{static_cast<std::int32_t>(row.partition)};
  return index_of_lost(static_cast<std::size_t>(found - all.begin()));
}

bool Bookmark::takes_lost_rows(AllLostRows all) const {
  const auto precedes = [this](const lake::LostRows& lost) { return was_made_before(*this, lost); };
  return !positions.empty() || std::ranges::any_of(all, precedes);
}

bool Bookmark::fits(AllLostRows all) const {
  if (positions.size() <= 2) return true;
  const std::size_t entries = positions.size() - 2;
  return entries <= all.size() && positions[1] == checksum_of_lost(all.first(entries));
}

void Bookmark::narrow(AllLostRows all, std::span<Range> ranges) const {
  ASSERT(ranges.size() == all.size());
  if (!fits(all)) return;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const std::int64_t offset =
        was_made_before(*this, all[i]) ? offset_at_restore(*this, all, i) : stored_position(*this, all[i], i);
    ranges[i].*side = std::min(std::max(offset, ranges[i].from), ranges[i].to);
  }
}

std::vector<std::int64_t> lost_positions(AllLostRows all, std::int64_t lost_until_ms, std::span<const Range> ranges,
                                         RangeSide side) {
  std::vector<std::int64_t> positions;
  for (const Range& range : ranges)
    if (const lake::LostRows* const lost = find_lost_rows(all, range.partition))
      positions.push_back(lost->to - range.*side);
  while (!positions.empty() && positions.back() == 0) positions.pop_back();
  positions.insert(positions.begin(), {lost_until_ms, checksum_of_lost(all.first(positions.size()))});
  return positions;
}

}  // namespace edgelog::ops
