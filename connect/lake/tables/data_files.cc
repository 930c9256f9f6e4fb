#include "connect/lake/tables/data_files.h"

#include <algorithm>

#include "connect/lake/parquet/reader.h"
#include "connect/lake/parquet/writer.h"
#include "connect/lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t sorted_bytes = 12 << 20;  // A rewrite sorts about so much at a time.
constexpr std::uint64_t first_read_bytes = 128 << 10;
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

struct OpenFile {
  parquet::Footer footer;
  std::string whole;  // Only of a small file.
};

Error unreadable(const Table& table, const DataFile& file, const std::string& cause) {
  return {Code::corrupt, table.folder().url(file.name) + ": " + cause +
                             "; put the file back from a backup, or move the table away to rebuild it from the log"};
}

Result<OpenFile> open_file(const Table& table, const DataFile& file) {
  const auto size = static_cast<std::uint64_t>(std::max<std::int64_t>(file.bytes, 1));
  const auto tail_of = [&](std::uint64_t bytes) {
    return table.folder().get(file.name, bucket::Range{size - std::min(bytes, size), std::min(bytes, size)});
  };
  auto tail = tail_of(first_read_bytes);
  if (!tail) return tail.error();
  if (const auto needed = parquet::footer_bytes(*tail); needed && *needed > tail->size()) tail = tail_of(*needed);
  if (!tail) return tail.error();
  auto footer = parquet::read_footer(*tail, table.metadata().columns);
  if (!footer) return unreadable(table, file, footer.error().what);
  std::uint64_t rows = 0, end = 0;
  for (const parquet::Group& group : footer->groups)
    std::tie(rows, end) = std::pair(rows + group.rows, group.offset + group.bytes);
  if (std::cmp_not_equal(rows, file.rows) || end > size)
    return unreadable(table, file, "its manifest describes another file");
  return OpenFile{std::move(*footer), tail->size() == size ? std::move(*tail) : std::string()};
}

Status read_groups(const Table& table, const DataFile& file, const OpenFile& open, Rows& rows,
                   const std::function<Status()>& each) {
  for (const parquet::Group& group : open.footer.groups) {
    const Result<std::string> bytes = open.whole.empty()
                                          ? table.folder().get(file.name, bucket::Range{group.offset, group.bytes})
                                          : open.whole.substr(group.offset, group.bytes);
    if (!bytes) return bytes.error();
    if (const auto status = parquet::read_group(*bytes, open.footer, group, table.metadata().columns, rows); !status)
      return unreadable(table, file, status.error().what);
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
    auto file = maker.upload(table, stored_ms);
    if (!file) return file.error();
    files.push_back(std::move(*file));
  }
  return files;
}

Status read_file(const Table& table, const DataFile& file, Rows& rows, const std::function<Status()>& each) {
  const auto open = open_file(table, file);
  if (!open) return open.error();
  return read_groups(table, file, *open, rows, each);
}

Status rewrite(Table& table, const Columns& columns, const FileList& files, Eraser* eraser, const GoingOn& going_on,
               Change& change) {
  std::vector<OpenFile> opened;
  std::int64_t bytes = 0, stored_ms = 0;
  for (const DataFile* file : files) {
    auto open = open_file(table, *file);
    if (!open) return open.error();
    opened.push_back(std::move(*open));
    bytes += file->bytes;
    stored_ms = std::max(stored_ms, stored_ms_of(*file));
  }
  FileMaker maker(columns, static_cast<std::size_t>(bytes + bytes / 2));
  Rows rows;
  const auto write_rows = [&] {
    if (eraser != nullptr) eraser->erase(table.metadata().columns, rows);
    for (const MonthSpan& part : sort_by_month(rows)) maker.add(rows, part);
    rows = {};
  };
  const auto after_group = [&]() -> Status {
    if (rows.bytes() >= sorted_bytes) write_rows();
    return going_on() ? Status(Ok{}) : stopping();
  };
  for (std::size_t i = 0; i < files.size(); ++i) TRY(read_groups(table, *files[i], opened[i], rows, after_group));
  write_rows();
  for (const DataFile* file : files) change.removed.insert(file->name);
  if (maker.empty()) return Ok{};
  auto file = maker.upload(table, stored_ms);
  if (!file) return file.error();
  change.added.push_back(std::move(*file));
  return Ok{};
}

}  // namespace edgelog::lake
