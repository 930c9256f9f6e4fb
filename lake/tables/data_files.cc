#include "lake/tables/data_files.h"

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "lake/parquet/bytes.h"
#include "lake/parquet/reader.h"
#include "lake/parquet/writer.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/sender.h"
#include "lake/scan/piece.h"
#include "lake/tables/clustering.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t site_bound_bytes_max = 64;

// A Parquet file, and what its manifest says of it.
class FileMaker {
 public:
  FileMaker(const Columns& columns, std::size_t expected_bytes) : writer_(columns, expected_bytes) {}

  void add(const Rows& rows, const MonthSpan& part) {
    writer_.add(rows, part.rows);
    file_.month = part.month;
    file_.rows += static_cast<std::int64_t>(part.rows.size());
    for (const std::int64_t time : values_in(rows.columns[fixed::event_time], part.rows))
      file_.times = {std::min(file_.times.first, time), std::max(file_.times.second, time)};
    const Cells& sites = rows.columns[fixed::site];
    const auto present = values_in(sites, part.rows);
    file_.rows_without_site += static_cast<std::int64_t>(part.rows.size() - present.size());
    if (present.empty()) return;
    const std::string least(sites.text(present.front())), greatest(sites.text(present.back()));
    const auto known = file_.sites.value_or(std::pair(least, greatest));
    file_.sites = {std::min(known.first, least), std::max(known.second, greatest)};
  }
  bool empty() const { return file_.rows == 0; }

  Result<DataFile> upload(Table& table, std::int64_t stored_ms) {
    if (!file_.month) file_.times = {};
    if (file_.sites && std::max(file_.sites->first.size(), file_.sites->second.size()) > site_bound_bytes_max)
      file_.sites.reset();
    return table.upload(writer_.finish(), file_, stored_ms);
  }

 private:
  static std::span<const std::int64_t> values_in(const Cells& cells, Span span) {
    return std::span(cells.values).first(cells.first_from(span.to)).subspan(cells.first_from(span.from));
  }

  parquet::Writer writer_;
  DataFile file_{.times = {INT64_MAX, INT64_MIN}};
};

Status read_groups(const Folder& folder, const Columns& columns, const DataFile& file, const OpenFile& open, Rows& rows,
                   const std::function<Status()>& each) {
  for (const parquet::Group& group : open.footer.groups) {
    const Result<std::string> bytes = open.get(folder, {group.offset, group.bytes});
    if (!bytes) return bytes.error();
    if (const auto status = parquet::read_group(*bytes, open.footer, group, columns, rows); !status)
      return unreadable(folder, file, status.error().what);
    TRY(each());
  }
  return Ok{};
}

}  // namespace

Result<std::vector<DataFile>> upload_rows(Table& table, const Columns& columns, Rows rows, std::int64_t stored_ms,
                                          const GoingOn& going_on) {
  std::vector<DataFile> files;
  for (const MonthSpan& part : sort_by_month(rows)) {
    if (!going_on()) return stopping();
    FileMaker maker(columns, 0);
    maker.add(rows, part);
    auto file = TAKE(maker.upload(table, stored_ms));
    files.push_back(std::move(file));
  }
  return files;
}

Status read_file(const Folder& folder, const Columns& columns, const DataFile& file, Rows& rows,
                 const std::function<Status()>& each) {
  const auto open = TAKE(open_file(folder, columns, file, read_tail(folder, file)));
  return read_groups(folder, columns, file, open, rows, each);
}

Status visit_file(const Folder& folder, const Columns& columns, const DataFile& file,
                  const std::function<Status(Rows&)>& visit) {
  Rows rows;
  return read_file(folder, columns, file, rows, [&] {
    Rows group = std::exchange(rows, {});
    return visit(group);
  });
}

Status verify_file(const Folder& folder, const Columns& columns, const DataFile& file, const std::string& bytes) {
  if (std::ssize(bytes) != file.bytes) return unreadable(folder, file, "its manifest states another size");
  const auto open = TAKE(open_file(folder, columns, file, bytes));
  Rows rows;
  return read_groups(folder, columns, file, open, rows, [&]() -> Status {
    rows = {};
    return Ok{};
  });
}

Result<Columns> read_own_columns(const Folder& folder, const DataFile& file) {
  const auto tail = TAKE(read_tail(folder, file));
  return parquet::read_columns(tail);
}

std::uint64_t row_identity(const Rows& rows, std::size_t row) {
  std::string cells;
  for (const std::size_t column : {fixed::partition, fixed::offset, fixed::arrival_time})
    put_little(cells, rows.cell(column, row).value_or(0));
  for (const std::size_t column : {fixed::site, fixed::device})
    if (const auto part = rows.cell(column, row)) cells += rows.columns[column].text(*part);
  return fnv1a(cells);
}

Status rewrite(Table& table, const Columns& columns, const FileList& files, const RowFilter& filter,
               const GoingOn& going_on, Change& change) {
  std::vector<OpenFile> opened;
  std::int64_t bytes = 0, stored_ms = 0;
  std::size_t count = 0;
  for (const DataFile* file : files) {
    auto open = TAKE(open_file(table.folder(), table.metadata().columns, *file, read_tail(table.folder(), *file)));
    opened.push_back(std::move(open));
    bytes += file->bytes;
    count += static_cast<std::size_t>(file->rows);
    stored_ms = std::max(stored_ms, stored_ms_of(*file));
  }
  FileMaker maker(columns, static_cast<std::size_t>(bytes + bytes / 2));
  Rows rows;
  Clustering clustering(columns, [&](const Rows& sorted, const MonthSpan& part) { maker.add(sorted, part); });
  const bool clusters = producer_column_in(columns) != no_column && count > clustered_group_rows;
  const auto write_rows = [&]() -> Status {
    Rows run = std::exchange(rows, {});
    if (filter) filter(run);
    if (clusters) return clustering.add(std::move(run));
    for (const MonthSpan& part : sort_by_month(run)) maker.add(run, part);
    return Ok{};
  };
  const auto after_group = [&]() -> Status {
    if (rows.bytes() >= sorted_bytes) TRY(write_rows());
    return going_on() ? Status(Ok{}) : stopping();
  };
  for (std::size_t i = 0; i < files.size(); ++i)
    TRY(read_groups(table.folder(), table.metadata().columns, *files[i], opened[i], rows, after_group));
  TRY(write_rows());
  TRY(clustering.flush());
  for (const DataFile* file : files) change.removed.insert(file->name);
  if (maker.empty()) return Ok{};
  auto file = TAKE(maker.upload(table, stored_ms));
  change.added.push_back(std::move(file));
  return Ok{};
}

}  // namespace edgelog::lake
