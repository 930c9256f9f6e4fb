// The passes that only some files of meters need: for times that repeat, and for the intervals of mean power.
#include <fmt/format.h>

#include <algorithm>

#include "cli/import/file/event_file.h"
#include "common/meter/intervals.h"
#include "common/text/numbers.h"

namespace edgelog::ops::importing {
namespace {

struct MeterRow {
  std::string place;
  std::map<std::string, std::string, std::less<>> cells;
};

// A counter may say the same twice, which adds nothing.
std::optional<std::int64_t> first_repeated_time(std::vector<meter::Reading>& rows, bool is_counter) {
  std::ranges::stable_sort(rows, {}, &meter::Reading::time_ms);
  const auto found = std::ranges::adjacent_find(rows, [is_counter](const auto& one, const auto& next) {
    return one.time_ms == next.time_ms && (!is_counter || one.value != next.value);
  });
  return found == rows.end() ? std::nullopt : std::optional(found->time_ms);
}

// Empty unless the cells may be the rows' true times.
std::string advice_on_time(const std::string& column, const std::string& one, const std::string& other) {
  const TimeKind kind = time_kind_of(one);
  if (kind == TimeKind::none || kind == TimeKind::number || is_duration_name(column) || is_bookkeeping_name(column))
    return {};
  return fmt::format(
      R"(The column "{0}" has the times "{1:.60}" and "{2:.60}" there. To take those, add --time '{0}'{3})", column,
      one, other, kind == TimeKind::clock ? " behind a --time for the column of the date" : "");
}

// A column of words tells two series apart more likely than one of numbers.
std::string advice_on_repeat(const MeterRow& one, const MeterRow& other, const Columns& columns) {
  std::string advice =
      "No other column tells them apart. If exports were joined, import each as a file of its own, with --overlap "
      "skip. If the clocks changed there, check --zone";
  for (const Column* column : columns.all()) {
    const auto own = one.cells.find(column->name), its = other.cells.find(column->name);
    if (column->quantity || column->has_named_value || column->is_secret || column->time_part != SIZE_MAX ||
        own == one.cells.end() || its == other.cells.end() || own->second == its->second)
      continue;
    if (std::string on_time = advice_on_time(column->name, own->second, its->second); !on_time.empty()) return on_time;
    advice = fmt::format(
        R"(They differ in the column "{0}": "{1:.60}" and "{2:.60}". Keep one kind with --where '{0}={1:.60}', or make )"
        "each a device with --device '{0}', or a field with --field-from '{0}'",
        column->name, own->second, its->second);
    if (own->second.find_first_not_of("0123456789.,+- ") != std::string::npos) break;
  }
  return advice;
}

// For each time, how long its interval is. Beside a hole, that is as long as its neighbours.
std::int64_t own_length_ms(std::span<const std::int64_t> times, std::size_t i, bool states_end) {
  const bool looks_back = states_end ? i > 0 : i + 1 == times.size();
  return looks_back ? meter::lengths_at_step(times, i - 1).after_ms : meter::lengths_at_step(times, i).before_ms;
}

}  // namespace

// Exports that state the end of each interval repeat a time next to the hour that occurs twice.
bool EventFile::is_near_clock_change() const {
  constexpr std::int64_t near_ms = 2 * 3'600'000;
  return found_.has_local_times && zone_ &&
         zone_(local_ms_ + near_ms).after_ms - zone_(local_ms_ - near_ms).before_ms != 2 * near_ms;
}

Status EventFile::check_repeated_times() {
  const auto is_ordered = [this](std::string_view device, const meter::Quantity* quantity) {
    const Findings::Meter& meter = surveyed_.devices.find(device)->second.meters.at(quantity);
    return meter.counter.is_ordered() && meter.interval.is_ordered();
  };
  bool are_all_ordered = true;
  for (const auto& [name, device] : surveyed_.devices)
    for (const auto& [quantity, meter] : device.meters) are_all_ordered &= is_ordered(name, quantity);
  if (are_all_ordered) return Ok{};
  std::map<std::pair<std::string, std::string>, std::vector<meter::Reading>> series;  // by device and field
  TRY(read([&](const FileEvent& event) -> Status {
    for (const Column* column : metered_)
      if (surveyed_.devices.contains(event.device) && !is_ordered(event.device, column->quantity) &&
          !is_near_clock_change())
        series[{std::string(event.device), column->field->name()}].push_back(
            {event.time_ms, text::to_number<double>(column->field->last_number()).value_or(0)});
    return Ok{};
  }));
  for (auto& [meter, rows] : series)
    if (const auto time_ms = first_repeated_time(rows, meter::quantity_of(meter.second)->counter == meter.second))
      return refuse_repeated_time(meter.first, meter.second, *time_ms);
  return Ok{};
}

Status EventFile::refuse_repeated_time(const std::string& device, const std::string& field, std::int64_t time_ms) {
  std::vector<MeterRow> found;
  const auto has_field = [&field](const Column* column) { return column->field->name() == field; };
  TRY(read([&](const FileEvent& event) -> Status {
    if (event.time_ms != time_ms || event.device != device || std::ranges::none_of(metered_, has_field)) return Ok{};
    found.resize(std::min<std::size_t>(found.size() + 1, 2));
    found.back() = {rows_->place(), {}};
    for (const Cell& cell : rows_->cells()) found.back().cells.emplace(cell.name, cell.text);
    return Ok{};
  }));
  return Error{
      Code::invalid,
      fmt::format(R"({}: the meter "{}" has {} for the same time as in {}, and both would count. {}. To import )"
                  "all rows as they are, add --anyway",
                  found.back().place, device, field, found.front().place,
                  advice_on_repeat(found.front(), found.back(), columns_))};
}

// Call it once the passes give the same events.
Status EventFile::measure_intervals() {
  std::map<std::string, std::vector<std::int64_t>, std::less<>> times;  // of each device
  std::vector<std::pair<const std::vector<std::int64_t>*, std::int64_t>> events;
  const Take take = [&](const FileEvent& event) -> Status {
    const bool has_power = std::ranges::any_of(metered_, &Column::has_amounts);
    std::vector<std::int64_t>* const own = has_power ? &times[std::string(event.device)] : nullptr;
    if (own) own->push_back(event.time_ms);
    events.emplace_back(own, event.time_ms);
    return Ok{};
  };
  TRY(pass(take, {}, INT64_MAX));
  if (times.empty())
    return Error{Code::invalid, "--mean-power needs the column of power as an amount, as in --field 'kW=used_wh*1000'"};
  for (auto& [device, own] : times) {
    std::ranges::sort(own);
    own.erase(std::unique(own.begin(), own.end()), own.end());
    if (own.size() < 2)
      return Error{
          Code::invalid,
          fmt::format(R"(--mean-power: "{}" has only one time, so nothing says how long its interval is)", device)};
  }
  lengths_ms_.reserve(events.size());
  for (const auto& [own, time_ms] : events) {
    const auto at = own ? static_cast<std::size_t>(std::ranges::lower_bound(*own, time_ms) - own->begin()) : 0;
    lengths_ms_.push_back(own ? own_length_ms(*own, at, options_.mean_power == "end") : 0);
  }
  return Ok{};
}

std::int64_t EventFile::power_length_ms() const {
  return found_.events < std::ssize(lengths_ms_) ? lengths_ms_[static_cast<std::size_t>(found_.events)] : 0;
}

}  // namespace edgelog::ops::importing
