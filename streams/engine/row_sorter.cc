#include "streams/engine/row_sorter.h"

#include <algorithm>
#include <set>
#include <utility>

namespace edgelog::streams {
namespace {

struct SortedRow {
  std::string_view group;
  StoredRow row;
};

// Takes the sorted rows of one key. From the newest on, since each of thousands of writers may have a row at one time.
void apply_revisions(std::vector<StoredRow>& rows) {
  std::set<std::pair<std::size_t, std::uint64_t>> replaced;  // sources and writers, at `time`
  Millis time = no_time;
  for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
    if (!row->revision) continue;
    if (std::exchange(time, row->time()) != row->time()) replaced.clear();
    row->revision.retracted |= replaced.contains({row->source, row->revision.writer});
    if (row->revision.row == 0) replaced.emplace(row->source, row->revision.writer);
  }
  std::erase_if(rows, [](const StoredRow& row) { return row.revision.retracted; });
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
    rows.push_back(sorted[i].row);
    if (i + 1 < sorted.size() && sorted[i + 1].group == sorted[i].group) continue;
    apply_revisions(rows);
    if (!rows.empty()) TRY(take(rows));
    rows.clear();
  }
  return Ok{};
}

}  // namespace edgelog::streams
