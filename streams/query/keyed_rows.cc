#include "streams/query/keyed_rows.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace edgelog::streams {
namespace {

constexpr std::size_t group_overhead = sizeof(KeyedRows::Group) + 64, extent_overhead = 48;

}  // namespace

void KeyedRows::clear() {
  sorted_.clear();
  if (groups_.empty()) return;
  by_number_.clear();
  by_key_.clear();
  groups_.clear();
  resident_ = overhead_ = 0;
}

Status KeyedRows::add(const Row& row) {
  auto found = by_key_.find(row.key);
  if (found == by_key_.end()) {
    Group& group = groups_.emplace_back(Group{std::string(row.key)});
    found = by_key_.emplace(group.key, &group).first;
    overhead_ += group_overhead + row.key.size();
  }
  if (overhead_ > query_.memory) return query_.out_of_memory("the keys of one window", "set split = true");
  found->second->cells.tail += row.cells;
  resident_ += row.cells.size();
  // With many keys, an early spill would cost more memory for extents than it frees.
  return resident_ > std::max(query_.resident_bytes_max(), 2 * overhead_) ? spill() : Ok{};
}

Status KeyedRows::spill() {
  for (Group& group : groups_) {
    if (!group.cells.tail.empty()) overhead_ += extent_overhead;
    TRY(scratch_.spill(group.cells));
  }
  resident_ = 0;
  return Ok{};
}

void KeyedRows::sort() {
  for (Group& group : groups_) sorted_.push_back(&group);
  std::sort(sorted_.begin(), sorted_.end(), [](const Group* a, const Group* b) { return a->key < b->key; });
  for (std::size_t i = 0; i < sorted_.size(); ++i) sorted_[i]->rank = i;
  for (Group* group : sorted_) {
    const char* const end = group->key.data() + group->key.size();
    const auto parsed = std::from_chars(group->key.data(), end, group->number);
    if (parsed.ec == std::errc() && parsed.ptr == end && std::isfinite(group->number)) by_number_.push_back(group);
  }
  std::ranges::stable_sort(by_number_, {}, &Group::number);
}

KeyedRows::Groups KeyedRows::find(std::string_view key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? Groups() : all().subspan(found->second->rank, 1);
}

KeyedRows::Groups KeyedRows::find_number(double number) const {
  const auto found = std::ranges::equal_range(by_number_, number, {}, &Group::number);
  return {found.begin(), found.end()};
}

}  // namespace edgelog::streams
