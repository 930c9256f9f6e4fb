#include "streams/engine/counter_columns.h"

#include <algorithm>
#include <cmath>
#include "common/meter/counter.h"
#include "common/meter/intervals.h"
#include "common/text/numbers.h"

namespace edgelog::streams {
namespace {

// A replacement at the time of a reading comes before it, also if that reading is booked earlier.
meter::Reading reading_of(const StoredRow& row, double value) { return {meter::read_at(row.time()), value}; }

// A view may have kept more earlier rows than meter::history, or one row for each of several counters. Neither may
// change the result.
std::vector<meter::Reading> last_readings(std::span<const StoredRow> earlier, std::size_t field) {
  std::vector<meter::Reading> readings;
  for (std::size_t i = earlier.size(), zeros = 0, others = 0; i-- > 0 && others < meter::history;) {
    if (i > 0 && earlier[i].order() == earlier[i - 1].order()) continue;
    const auto value = counter_reading(earlier[i], field);
    if (value && ++(*value == 0 ? zeros : others) <= meter::history) readings.push_back(reading_of(earlier[i], *value));
  }
  std::ranges::reverse(readings);
  return readings;
}

// One for each row, also for those without a reading.
std::vector<meter::Step> steps_of(std::span<const StoredRow> rows, const Source& source, std::size_t field,
                                  std::vector<meter::Reading> readings, const FindReplacements& find) {
  const std::size_t first_own = readings.size();
  std::vector<std::size_t> places;
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (const auto value = counter_reading(rows[i], field)) {
      readings.push_back(reading_of(rows[i], *value));
      places.push_back(i);
    }
  const auto replacements = find ? find(source, rows.front().row.key, field) : std::span<const meter::Replacement>();
  std::vector<meter::Step> found = meter::steps_of(readings, first_own, source.declared[field].name, replacements);
  if (found.size() == rows.size()) return found;
  std::vector<meter::Step> steps(rows.size());
  // Once the meter has a reading, the step to its next one includes the amounts in between.
  if (const auto amount = source.amounts.find(field); amount != source.amounts.end() && first_own == 0)
    for (std::size_t i = 0; i < (places.empty() ? rows.size() : places.front()); ++i)
      steps[i].used = counter_reading(rows[i], amount->second);
  for (std::size_t i = 0; i < found.size(); ++i) steps[places[i]] = found[i];
  return steps;
}

}  // namespace

std::optional<double> counter_reading(const StoredRow& row, std::size_t field) {
  if (row.revision.retracted) return std::nullopt;
  std::string_view rest = row.row.cells;
  for (std::size_t skipped = 0; skipped <= field; ++skipped) take_cell(rest);
  const Cell cell = take_cell(rest);
  if (cell.tag == Cell::is_null) return std::nullopt;
  if (cell.tag != Cell::is_text) return cell.tag == Cell::is_real ? cell.real : static_cast<double>(cell.integer);
  const auto number =
      text::to_number<double>(cell.text.starts_with('"') ? cell.text.substr(1, cell.text.size() - 2) : cell.text);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

void add_step_cells(std::string& cells, const meter::Step& step) {
  if (step.used)
    add_cell(cells, *step.used);
  else
    cells += Cell::is_null;
  add_cell(cells, std::int64_t{step.in_doubt()});
}

Status pass_on_with_counters(const Source& source, std::span<const StoredRow> rows, Millis window,
                             const FindReplacements& find, const TakeRow& take, std::uint64_t& doubts) {
  const auto first = std::ranges::lower_bound(rows, window, {}, &StoredRow::time);
  const std::span<const StoredRow> earlier(rows.begin(), first), own(first, rows.end());
  if (own.empty()) return Ok{};
  std::vector<std::vector<meter::Step>> counters;
  for (const std::size_t field : source.counters)
    counters.push_back(steps_of(own, source, field, last_readings(earlier, field), find));
  std::string cells;
  for (std::size_t i = 0; i < own.size(); ++i) {
    if (own[i].before_start) continue;
    Row row = own[i].row;
    cells = row.cells;
    for (const auto& steps : counters) {
      add_step_cells(cells, steps[i]);
      doubts += steps[i].in_doubt() ? 1U : 0U;
    }
    row.cells = cells;
    TRY(take(own[i].source, row));
  }
  return Ok{};
}

}  // namespace edgelog::streams
