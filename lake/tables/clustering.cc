#include "lake/tables/clustering.h"

#include <algorithm>
#include <utility>

#include "lake/parquet/writer.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t slices_of_run = 64;
constexpr std::size_t held_bytes_max = 40 << 20;  // Beside the new file, this keeps a worker below 200 MB.

std::string name_in(const Rows& rows, std::size_t column, std::size_t row) {
  const auto cell = rows.cell(column, row);
  return cell ? std::string(rows.columns[column].text(*cell)) : "";
}

// A Parquet file with a row group for each slice. Unused columns would take most of a wide table's slices.
std::string packed_in_slices(Columns columns, const Rows& run) {
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!run.uses(i)) columns[i] = {};
  parquet::Writer writer(columns);
  const std::size_t step = run.count / slices_of_run + 1;
  for (std::size_t from = 0; from < run.count; from += step) writer.add(run, {from, std::min(from + step, run.count)});
  return writer.finish();
}

}  // namespace

Status Clustering::add(Rows run) {
  if (run.count == 0) return Ok{};
  sort_by_month(run, WithinSite::by_device_and_time);
  const std::string file = packed_in_slices(columns_, run);
  auto footer = TAKE(parquet::read_footer(file, columns_));
  std::size_t row = 0;
  for (const parquet::Group& group : footer.groups) {
    const std::int64_t time = run.cell(fixed::event_time, row).value_or(0);
    slices_.push_back({{name_in(run, fixed::site, row), name_in(run, fixed::device, row), time},
                       runs_.size(),
                       group.rows,
                       file.substr(group.offset, group.bytes)});
    row += group.rows;
  }
  ASSERT(row == run.count);
  runs_.push_back({std::move(footer.used), {}});
  run = {};
  held_bytes_ += file.size();
  return held_bytes_ < held_bytes_max ? Ok{} : flush();
}

Status Clustering::flush() {
  std::ranges::stable_sort(slices_, {}, &Slice::first_row);
  Rows run;
  for (Slice& slice : slices_) {
    const std::string packed = std::move(slice.packed);
    TRY(parquet::read_group(packed, runs_[slice.run], {.rows = slice.rows}, columns_, run));
    if (run.bytes() >= sorted_bytes) write_sorted(std::exchange(run, {}));
  }
  write_sorted(std::move(run));
  slices_.clear();
  runs_.clear();
  held_bytes_ = 0;
  return Ok{};
}

void Clustering::write_sorted(Rows run) {
  for (const auto& [month, rows] : sort_by_month(run, WithinSite::by_device_and_time)) {
    const std::size_t groups = (rows.size() + clustered_group_rows - 1) / clustered_group_rows;
    for (std::size_t i = 0; i < groups; ++i)
      write_(run, {month, {rows.from + rows.size() * i / groups, rows.from + rows.size() * (i + 1) / groups}});
  }
}

}  // namespace edgelog::lake
