#include "streams/engine/counter_columns.h"

#include <algorithm>
#include <cmath>
#include "common/text/numbers.h"
#include "streams/query/counter.h"

namespace edgelog::streams {
namespace {

// A view may have kept more earlier rows than Counter::history, or one row for each of several counters. Neither may
// change the result.
Counter counter_after(std::span<const StoredRow> earlier, std::size_t field) {
  std::vector<std::pair<Millis, double>> readings;
  for (std::size_t i = earlier.size(), zeros = 0, others = 0; i-- > 0 && others < Counter::history;) {
    if (i > 0 && earlier[i].order() == earlier[i - 1].order()) continue;
    const auto value = counter_reading(earlier[i], field);
    if (value && ++(*value == 0 ? zeros : others) <= Counter::history) readings.emplace_back(earlier[i].time(), *value);
  }
  Counter counter;
  for (auto each = readings.rbegin(); each != readings.rend(); ++each) counter.take(each->first, each->second);
  return counter;
}

std::vector<Counter::Step> steps_of(std::span<const StoredRow> rows, std::size_t field, Counter counter) {
  std::vector<Counter::Step> steps(rows.size());
  Counter::Step* newest = nullptr;
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (const auto value = counter_reading(rows[i], field)) {
      newest = &steps[i];
      *newest = counter.take(rows[i].time(), *value);
    }
  if (newest != nullptr && counter.is_undecided()) newest->in_doubt = true;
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

Status pass_on_with_counters(const Source& source, std::span<const StoredRow> rows, Millis window, const TakeRow& take,
                             std::uint64_t& doubts) {
  const auto first = std::ranges::lower_bound(rows, window, {}, &StoredRow::time);
  const std::span<const StoredRow> earlier(rows.begin(), first), own(first, rows.end());
  if (own.empty()) return Ok{};
  std::vector<std::vector<Counter::Step>> counters;
  for (const std::size_t field : source.counters)
    counters.push_back(steps_of(own, field, counter_after(earlier, field)));
  std::string cells;
  for (std::size_t i = 0; i < own.size(); ++i) {
    if (own[i].before_start) continue;
    Row row = own[i].row;
    cells = row.cells;
    for (const auto& steps : counters) {
      if (steps[i].used)
        add_cell(cells, *steps[i].used);
      else
        cells += Cell::is_null;
      add_cell(cells, std::int64_t{steps[i].in_doubt});
      doubts += steps[i].in_doubt ? 1U : 0U;
    }
    row.cells = cells;
    TRY(take(own[i].source, row));
  }
  return Ok{};
}

}  // namespace edgelog::streams
