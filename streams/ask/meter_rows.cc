#include "streams/ask/meter_rows.h"

#include <algorithm>

#include "common/meter/counter.h"
#include "streams/ask/intervals.h"
#include "streams/engine/counter_columns.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t working_bytes_per_byte = 5;

struct MeterRowHead {
  std::int64_t offset;
  std::int32_t partition;
  std::uint32_t size_and_flag;  // twice the size of the cells, plus 1 before the period
};

StoredRow unpack_meter_row(std::string_view& rest, std::size_t source, std::string_view key) {
  const auto head = unpack<MeterRowHead>(rest);
  StoredRow row{source, {head.partition, head.offset, key, rest.substr(0, head.size_and_flag / 2)}};
  row.before_start = head.size_and_flag % 2 == 1;
  rest.remove_prefix(row.row.cells.size());
  return row;
}

struct TimedRow {
  Millis time = 0;
  std::size_t at = 0;  // in the packed rows
};

StoredRow meter_row_at(const MeterRows& meter, std::size_t source, const TimedRow& place) {
  std::string_view rest = std::string_view(meter.packed).substr(place.at);
  return unpack_meter_row(rest, source, meter.key);
}

std::vector<TimedRow> in_order_of_time(const MeterRows& meter) {
  std::vector<TimedRow> places;
  for (std::string_view rest = meter.packed; !rest.empty();) {
    const std::size_t at = meter.packed.size() - rest.size();
    places.push_back({unpack_meter_row(rest, 0, {}).time(), at});
  }
  const auto precedes = [&](const TimedRow& a, const TimedRow& b) {
    return a.time != b.time ? a.time < b.time : meter_row_at(meter, 0, a).order() < meter_row_at(meter, 0, b).order();
  };
  if (!std::ranges::is_sorted(places, precedes)) std::ranges::sort(places, precedes);
  return places;
}

// Keeps the rows from which the next window starts: for each counter, its last zeros and its last other readings.
void keep_history(const Source& source, std::vector<StoredRow>& rows) {
  std::vector<std::size_t> kept;
  for (const std::size_t field : source.counters)
    for (std::size_t i = rows.size(), zeros = 0, others = 0; i-- > 0 && others < meter::history;) {
      const auto value = counter_reading(rows[i], field);
      if (value && ++(*value == 0 ? zeros : others) <= meter::history) kept.push_back(i);
    }
  std::ranges::sort(kept);
  kept.erase(std::unique(kept.begin(), kept.end()), kept.end());
  for (std::size_t i = 0; i < kept.size(); ++i) rows[i] = rows[kept[i]];
  rows.resize(kept.size());
}

std::vector<Intervals> intervals_of_meter(const Source& source, const MeterRows& meter,
                                          const std::vector<TimedRow>& places) {
  std::vector<Intervals> all = intervals_of(source);
  for (Intervals& one : all) {
    const auto has_reading = [&](const TimedRow& place) {
      return counter_reading(meter_row_at(meter, 0, place), one.counter).has_value();
    };
    const auto first = std::ranges::find_if(places, has_reading);
    if (first == places.end()) continue;
    one.covered = {first->time, std::find_if(places.rbegin(), places.rend(), has_reading)->time};
    for (const TimedRow& place : places)
      if (const auto used = counter_reading(meter_row_at(meter, 0, place), one.field))
        one.all.push_back({place.time, *used});
  }
  return all;
}

Status load_meter(const KeyedRows::Group& group, std::size_t memory, std::string& packed) {
  return group.cells.read([&](std::string_view& chunk) -> Status {
    packed += std::exchange(chunk, {});
    if (packed.size() * working_bytes_per_byte <= memory) return Ok{};
    return Error{Code::unsupported, "the readings of one meter do not fit into memory"};
  });
}

}  // namespace

std::string_view pack_meter_row(const StoredRow& row, std::string& buffer) {
  const auto size_and_flag = static_cast<std::uint32_t>(2 * row.row.cells.size() + (row.before_start ? 1 : 0));
  buffer.clear();
  pack(buffer, MeterRowHead{row.row.offset, row.row.partition, size_and_flag});
  return buffer += row.row.cells;
}

Result<std::vector<MeterRows>> load_meters(KeyedRows::Groups& rest, std::size_t bytes_min, std::size_t memory) {
  std::vector<MeterRows> meters;
  for (std::size_t bytes = 0; bytes < bytes_min && !rest.empty(); rest = rest.subspan(1)) {
    meters.push_back({rest.front()->key, {}});
    TRY(load_meter(*rest.front(), memory, meters.back().packed));
    bytes += meters.back().packed.size();
  }
  return meters;
}

std::size_t working_bytes(const std::vector<MeterRows>& meters) {
  std::size_t bytes = 1;
  for (const MeterRows& meter : meters) bytes += meter.packed.size() * working_bytes_per_byte;
  return bytes;
}

Status pass_on_meters(const Query& query, std::size_t source, const std::vector<MeterRows>& meters, const TakeRow& take,
                      std::uint64_t& doubts) {
  std::vector<StoredRow> rows;
  for (const MeterRows& meter : meters) {
    rows.clear();
    const std::vector<TimedRow> places = in_order_of_time(meter);
    const std::vector<Intervals> intervals = intervals_of_meter(query.sources[source], meter, places);
    for (auto next = places.begin(); next != places.end();) {
      const Millis window = query.windows.pane_of(next->time), end = query.windows.next(next->time);
      for (; next != places.end() && next->time < end; ++next) rows.push_back(meter_row_at(meter, source, *next));
      TRY(pass_on_with_counters(query.sources[source], rows, window, take, doubts, intervals));
      keep_history(query.sources[source], rows);
    }
  }
  return Ok{};
}

}  // namespace edgelog::streams
