#include "streams/engine/row_sorter.h"

#include <algorithm>
#include <utility>

namespace edgelog::streams {
namespace {

struct SortedRow {
  std::string_view group;
  StoredRow row;
};

// `rows` are those of one key, and `row` comes after them.
void append_revised(std::vector<StoredRow>& rows, const StoredRow& row) {
  if (row.revision) {
    auto same_time = rows.end();
    while (same_time != rows.begin() && (same_time - 1)->time() == row.time()) --same_time;
    if (row.revision.row == 0)
      rows.erase(std::remove_if(same_time, rows.end(), [&](const StoredRow& other) { return row.replaces(other); }),
                 rows.end());
  }
  if (!row.revision.retracted) rows.push_back(row);
}

}  // namespace

std::size_t RowSorter::bytes_for(std::size_t rows, std::size_t packed_bytes) {
  return packed_bytes + rows * sizeof(SortedRow);
}

Status RowSorter::add(const StoredRow& row) {
  row.pack_into(packed_);
  if (bytes_for(++rows_, packed_.size()) <= query_.memory) return Ok{};
  return query_.out_of_memory("the rows of one key", "use a shorter window, margin or cut");
}

Status RowSorter::drain(const TakeGroup& take) {
  std::vector<SortedRow> sorted;
  sorted.reserve(std::exchange(rows_, 0));
  const std::string packed = std::exchange(packed_, {});
  for (std::string_view rest = packed; !rest.empty();) {
    const StoredRow row = StoredRow::unpack_from(rest);
    sorted.push_back({row.group(query_), row});
  }
  std::ranges::sort(sorted, [](const SortedRow& a, const SortedRow& b) {
    const int by_group = a.group.compare(b.group);
    return by_group != 0 ? by_group < 0 : a.row.order() < b.row.order();
  });
  std::vector<StoredRow> rows;
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    append_revised(rows, sorted[i].row);
    if (i + 1 < sorted.size() && sorted[i + 1].group == sorted[i].group) continue;
    if (!rows.empty()) TRY(take(rows));
    rows.clear();
  }
  return Ok{};
}

}  // namespace edgelog::streams
