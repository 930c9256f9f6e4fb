#include "streams/query/keyed_rows.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <functional>
#include <utility>

namespace edgelog::streams {
namespace {

constexpr std::size_t group_overhead = sizeof(KeyedRows::Group) + 64, extent_overhead = 48;
constexpr std::size_t pending_bytes_max = 64 << 10, pending_row_bytes_max = 1 << 10;

std::uint32_t hash_of_key(std::string_view key) {
  return static_cast<std::uint32_t>(std::hash<std::string_view>()(key));
}

}  // namespace

void KeyedRows::clear() {
  sorted_.clear();
  if (groups_.empty()) return;
  by_number_.clear();
  std::ranges::fill(slots_, Slot{});
  groups_.clear();
  pending_.clear();
  pending_cells_.clear();
  resident_ = overhead_ = 0;
}

std::size_t KeyedRows::slot_of(std::string_view key, std::uint32_t hash) const {
  for (std::size_t at = hash;; ++at) {
    at &= slots_.size() - 1;
    const Slot slot = slots_[at];
    if (slot.number == 0 || (slot.hash == hash && groups_[slot.number - 1].key == key)) return at;
  }
}

void KeyedRows::grow() {
  for (const Slot slot : std::exchange(slots_, std::vector<Slot>(2 * slots_.size())))
    if (slot.number != 0) slots_[slot_of(groups_[slot.number - 1].key, slot.hash)] = slot;
}

Status KeyedRows::add(const Row& row) {
  if (2 * groups_.size() >= slots_.size()) grow();
  const std::uint32_t hash = hash_of_key(row.key);
  Slot& slot = slots_[slot_of(row.key, hash)];
  if (slot.number == 0) {
    groups_.push_back({std::string(row.key)});
    slot = {hash, static_cast<std::uint32_t>(groups_.size())};
    overhead_ += group_overhead + row.key.size();
  }
  if (overhead_ > query_.memory) return query_.out_of_memory("the keys of one window", "set split = true");
  Group& group = groups_[slot.number - 1];
  if (row.cells.size() > pending_row_bytes_max) {
    distribute();
    group.cells.tail += row.cells;
  } else {
    pending_.emplace_back(&group, row.cells.size());
    pending_cells_ += row.cells;
  }
  if (pending_cells_.size() >= pending_bytes_max) distribute();
  resident_ += row.cells.size();
  // With many keys, an early spill would cost more memory for extents than it frees.
  return resident_ > std::max(query_.resident_bytes_max(), 2 * overhead_) ? spill() : Ok{};
}

// With thousands of keys, each append misses the processor's cache. Here the misses overlap.
void KeyedRows::distribute() {
  for (const auto& [group, size] : pending_) __builtin_prefetch(group->cells.tail.data() + group->cells.tail.size());
  for (std::size_t at = 0; const auto& [group, size] : pending_) {
    group->cells.tail.append(pending_cells_, at, size);
    at += size;
  }
  pending_.clear();
  pending_cells_.clear();
}

Status KeyedRows::spill() {
  distribute();
  for (Group& group : groups_) {
    if (!group.cells.tail.empty()) overhead_ += extent_overhead;
    TRY(scratch_.spill(group.cells));
  }
  resident_ = 0;
  return Ok{};
}

void KeyedRows::sort() {
  distribute();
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
  const Slot slot = slots_[slot_of(key, hash_of_key(key))];
  return slot.number == 0 ? Groups() : all().subspan(groups_[slot.number - 1].rank, 1);
}

KeyedRows::Groups KeyedRows::find_number(double number) const {
  const auto found = std::ranges::equal_range(by_number_, number, {}, &Group::number);
  return {found.begin(), found.end()};
}

}  // namespace edgelog::streams
