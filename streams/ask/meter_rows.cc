#include "streams/ask/meter_rows.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

struct MeterRowHead {
  std::int64_t offset;
  std::int32_t partition;
  std::uint32_t size_and_flag;  // twice the size of the cells, plus 1 before the period
};

StoredRow unpack_meter_row(std::string_view& rest) {
  const auto head = unpack<MeterRowHead>(rest);
  StoredRow row{0, {head.partition, head.offset, {}, rest.substr(0, head.size_and_flag / 2)}};
  row.before_start = head.size_and_flag % 2 == 1;
  rest.remove_prefix(row.row.cells.size());
  return row;
}

struct TimedRow {
  Millis time = 0;
  std::string_view packed;
};

bool precedes(TimedRow a, TimedRow b) {
  return a.time != b.time ? a.time < b.time : unpack_meter_row(a.packed).order() < unpack_meter_row(b.packed).order();
}

std::vector<TimedRow> timed_rows_in(std::string_view rest) {
  std::vector<TimedRow> rows;
  while (!rest.empty()) {
    const std::string_view from = rest;
    const Millis time = unpack_meter_row(rest).time();
    rows.push_back({time, from.substr(0, from.size() - rest.size())});
  }
  return rows;
}

}  // namespace

std::string_view pack_meter_row(const StoredRow& row, std::string& buffer) {
  const auto size_and_flag = static_cast<std::uint32_t>(2 * row.row.cells.size() + (row.before_start ? 1 : 0));
  buffer.clear();
  pack(buffer, MeterRowHead{row.row.offset, row.row.partition, size_and_flag});
  return buffer += row.row.cells;
}

Status MeterRows::sort(const Bucket& rows) {
  std::string packed;
  packed.reserve(std::min(rows.bytes(), slice_bytes_));
  const auto take = [&](std::string_view& chunk) -> Status {
    if (!packed.empty() && packed.size() + chunk.size() > slice_bytes_)
      TRY(add_slice(std::exchange(packed, {}), false));
    packed += std::exchange(chunk, {});
    return Ok{};
  };
  TRY(rows.read(take));
  return add_slice(std::move(packed), true);
}

// A reader holds one chunk of each slice.
Status MeterRows::add_slice(std::string packed, bool is_last) {
  const std::size_t chunk_bytes = slice_bytes_ / 256;
  const auto in_order = [](const TimedRow& a, const TimedRow& b) { return precedes(a, b); };
  std::vector<TimedRow> rows = timed_rows_in(packed);
  const bool is_sorted = std::ranges::is_sorted(rows, in_order);
  Bucket& slice = slices_.emplace_back();
  if (is_sorted && is_last) {
    slice.tail = std::move(packed);
    return Ok{};
  }
  if (!is_sorted) std::ranges::sort(rows, in_order);
  if (is_last) slice.tail.reserve(packed.size());
  for (const TimedRow& row : rows) {
    slice.tail += row.packed;
    if (!is_last && slice.tail.size() >= chunk_bytes) TRY(scratch_.spill(slice));
  }
  return is_last ? Ok{} : scratch_.spill(slice);
}

MeterRows::Reader::Reader(const MeterRows& rows) {
  for (const Bucket& slice : rows.slices_) heads_.push_back({&slice});
  for (Head& head : heads_) due_.push_back(&head);
}

Result<bool> MeterRows::Reader::advance(Head& head) {
  while (head.rest.empty()) {
    if (head.chunk == head.slice->chunks()) return false;
    const auto chunk = TAKE(head.slice->chunk(head.chunk++, head.buffer));
    head.rest = chunk;
  }
  head.row = unpack_meter_row(head.rest);
  return true;
}

Result<const StoredRow*> MeterRows::Reader::next() {
  const auto follows = [](const Head* a, const Head* b) { return a->row.order() > b->row.order(); };
  for (Head* head : due_) {
    const auto has_row = TAKE(advance(*head));
    if (!has_row) continue;
    if (heads_.size() == 1) return &head->row;
    heap_.push_back(head);
    std::ranges::push_heap(heap_, follows);
  }
  due_.clear();
  if (heap_.empty()) return nullptr;
  std::ranges::pop_heap(heap_, follows);
  due_.push_back(heap_.back());
  heap_.pop_back();
  return &due_.back()->row;
}

}  // namespace edgelog::streams
