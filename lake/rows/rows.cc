#include "lake/rows/rows.h"

#include <algorithm>
#include <utility>

namespace edgelog::lake {
namespace {

constexpr std::uint32_t dropped = UINT32_MAX;

std::uint32_t short_hash(std::string_view text) {
  return static_cast<std::uint32_t>(std::hash<std::string_view>{}(text));
}

void rearrange_full(Cells& cells, std::span<const std::uint32_t> order) {
  std::vector<std::int64_t> values(order.size());
  for (std::size_t row = 0; row < order.size(); ++row) values[row] = cells.values[order[row]];
  cells.values = std::move(values);
  cells.rows.resize(order.size());
}

void rearrange_sparse(Cells& cells, const std::vector<std::uint32_t>& new_row) {
  std::vector<std::pair<std::uint32_t, std::int64_t>> moved;
  moved.reserve(cells.rows.size());
  for (std::size_t i = 0; i < cells.rows.size(); ++i)
    if (const std::uint32_t row = new_row[cells.rows[i]]; row != dropped) moved.emplace_back(row, cells.values[i]);
  const auto earlier = [](const auto& a, const auto& b) { return a.first < b.first; };
  if (!std::ranges::is_sorted(moved, earlier)) std::sort(moved.begin(), moved.end(), earlier);
  cells.rows.resize(moved.size());
  cells.values.resize(moved.size());
  for (std::size_t i = 0; i < moved.size(); ++i) std::tie(cells.rows[i], cells.values[i]) = moved[i];
}

}  // namespace

std::size_t Dictionary::slot_of(std::string_view text, std::uint32_t hash) const {
  const std::size_t mask = slots_.size() - 1;
  std::size_t slot = hash & mask;
  while (slots_[slot].number != 0 && (slots_[slot].hash != hash || at(slots_[slot].number - 1) != text))
    slot = (slot + 1) & mask;
  return slot;
}

void Dictionary::grow() {
  const std::size_t mask = std::max<std::size_t>(8, 2 * slots_.size()) - 1;
  for (const Slot& entry : std::exchange(slots_, std::vector<Slot>(mask + 1))) {
    if (entry.number == 0) continue;
    std::size_t slot = entry.hash & mask;
    while (slots_[slot].number != 0) slot = (slot + 1) & mask;
    slots_[slot] = entry;
  }
}

std::optional<std::uint32_t> Dictionary::find(std::string_view text) const {
  const std::uint32_t number = slots_.empty() ? 0 : slots_[slot_of(text, short_hash(text))].number;
  return number == 0 ? std::nullopt : std::optional(number - 1);
}

std::uint32_t Dictionary::add(std::string_view text) {
  if (has_at(last_added_, text)) return last_added_;
  if (2 * size() >= slots_.size()) grow();
  const std::uint32_t hash = short_hash(text);
  Slot& slot = slots_[slot_of(text, hash)];
  if (slot.number == 0) {
    bytes_.append(text);
    starts_.push_back(static_cast<std::uint32_t>(bytes_.size()));
    slot = {hash, static_cast<std::uint32_t>(size())};
  }
  return last_added_ = slot.number - 1;
}

std::size_t Cells::first_from(std::size_t row) const {
  return static_cast<std::size_t>(std::lower_bound(rows.begin(), rows.end(), row) - rows.begin());
}

std::optional<std::int64_t> Cells::at(std::size_t row) const {
  // Where every row so far has a cell, no search is needed.
  const std::size_t index = row < rows.size() && rows[row] == row ? row : first_from(row);
  return index < rows.size() && rows[index] == row ? std::optional(values[index]) : std::nullopt;
}

std::size_t Rows::bytes() const {
  std::size_t total = 0;
  for (const Cells& column : columns) total += column.rows.size() * 12 + column.texts.bytes();
  return total;
}

void Rows::rearrange(std::span<const std::uint32_t> order) {
  std::vector<std::uint32_t> new_row(count, dropped);
  for (std::uint32_t row = 0; row < order.size(); ++row) new_row[order[row]] = row;
  for (Cells& column : columns)
    column.rows.size() == count ? rearrange_full(column, order) : rearrange_sparse(column, new_row);
  count = order.size();
}

}  // namespace edgelog::lake
