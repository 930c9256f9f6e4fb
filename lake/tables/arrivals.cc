#include "lake/tables/arrivals.h"

#include <algorithm>

#include "lake/rows/fixed_columns.h"
#include "lake/scan/piece.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t searched_files_max = 200;

struct ArrivalSearch {
  bool may_be_in(const parquet::Group& group) const {
    const auto span = group.span_of(fixed::offset);
    return std::ranges::any_of(wanted,
                               [&](const auto& row) { return row.second >= span.first && row.second <= span.second; });
  }

  void take(const Rows& rows) {
    for (std::size_t row = 0; row < rows.count; ++row) {
      const auto found = wanted.find(static_cast<std::int32_t>(rows.cell(fixed::partition, row).value_or(0)));
      if (found == wanted.end() || rows.cell(fixed::offset, row) != found->second) continue;
      arrivals_ms[found->first] = rows.cell(fixed::arrival_time, row).value_or(-1000) / 1000;
      wanted.erase(found);
    }
  }

  Status read(const Folder& folder, const Columns& columns, const DataFile& file) {
    auto opened = TAKE(open_file(folder, columns, file, read_tail(folder, file)));
    const auto shared = std::make_shared<const OpenFile>(std::move(opened));
    for (const parquet::Group& group : shared->footer.groups) {
      if (!may_be_in(group)) continue;
      const auto rows =
          TAKE(read_piece(folder, columns, {shared, &group}, {fixed::partition, fixed::offset, fixed::arrival_time}));
      take(rows);
    }
    return Ok{};
  }

  OffsetByPartition wanted;
  std::map<std::int32_t, std::int64_t> arrivals_ms = {};
};

}  // namespace

// The newest files come first, since a restore or another topic gives the same offsets out again.
std::map<std::int32_t, std::int64_t> arrival_times_ms(const Table& table, OffsetByPartition rows) {
  std::vector<const DataFile*> files = table.files();
  std::ranges::sort(files, std::greater(), [](const DataFile* file) { return stored_ms_of(*file); });
  files.resize(std::min(files.size(), searched_files_max));
  ArrivalSearch search{std::move(rows)};
  for (const DataFile* file : files)
    if (search.wanted.empty() || !search.read(table.folder(), table.metadata().columns, *file)) break;
  return search.arrivals_ms;
}

}  // namespace edgelog::lake
