// A delimited file. Nobody has named its columns, it may have no header, and its first rows may be broken. But each row
// of a history has a time, so the times show where the table is.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "cli/import/file/columns.h"
#include "cli/import/file/names.h"
#include "cli/import/file/rows.h"
#include "cli/import/file/times.h"
#include "common/csv/advice.h"
#include "common/csv/blank_tail.h"
#include "common/csv/sampled_rows.h"
#include "common/csv/table_file.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops::importing {
namespace {

struct TimedRow : csv::SampledRow {
  std::size_t filled = 0;
  std::size_t time_at = SIZE_MAX;
};

// The sample as one dialect reads it, and the shape that most of its rows with a time have.
struct TableSample {
  csv::Dialect dialect;
  std::vector<TimedRow> rows = {};
  std::size_t width = 0, time_at = 0, votes = 0;

  bool is_data(const TimedRow& row) const { return row.cells.size() == width && row.time_at == time_at; }
};

std::size_t find_time_cell(const std::vector<std::string>& cells) {
  std::size_t number_at = SIZE_MAX;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const TimeKind kind = time_kind_of(cells[i]);
    if (kind == TimeKind::date || kind == TimeKind::date_and_clock) return i;
    if (kind == TimeKind::number) number_at = std::min(number_at, i);
  }
  return number_at;
}

TableSample sample_table(std::span<const std::string> lines, csv::Dialect dialect) {
  TableSample sample{dialect};
  std::map<std::pair<std::size_t, std::size_t>, std::size_t> votes;
  for (csv::SampledRow& sampled : csv::sampled_rows(lines, dialect)) {
    TimedRow& row = sample.rows.emplace_back(TimedRow{std::move(sampled)});
    row.filled = row.cells.size() - static_cast<std::size_t>(std::ranges::count(row.cells, ""));
    row.time_at = find_time_cell(row.cells);
    if (row.time_at == SIZE_MAX || row.cells.size() < 2) continue;
    if (const std::size_t count = ++votes[{row.cells.size(), row.time_at}]; count >= sample.votes)
      std::tie(sample.width, sample.time_at, sample.votes) = std::tuple(row.cells.size(), row.time_at, count);
  }
  return sample;
}

// Programs that write tabs seldom quote, and leave the quotes in their texts as they are.
bool quotes_between_tabs(std::span<const std::string> lines) {
  for (const std::string& line : lines)
    for (const std::string& cell : text::split(line, '\t'))
      if (cell.size() > 1 && cell.starts_with('"') && cell.ends_with('"')) return true;
  return false;
}

// The only row with times is the header if it is the first of the table.
const TimedRow* find_header_of_times(const TableSample& sample) {
  if (sample.votes != 1 || sample.time_at + 2 > sample.width) return nullptr;
  const auto row = std::ranges::find_if(sample.rows, [&](const TimedRow& one) { return sample.is_data(one); });
  const auto below = std::next(row);
  const bool fits =
      below != sample.rows.end() && below->cells.size() == sample.width && below->time_at >= sample.time_at &&
      time_kind_of(row->cells[sample.time_at + 1]) > TimeKind::number &&
      std::none_of(sample.rows.begin(), row, [&](const TimedRow& one) { return one.filled == sample.width; });
  return fits ? &*row : nullptr;
}

// Some utilities put a small table of details, with a header of its own, above the table of readings.
const TimedRow* find_header_after_details(const TableSample& sample, const TimedRow& first) {
  const auto data = std::ranges::find_if(sample.rows, [&](const TimedRow& one) { return sample.is_data(one); });
  const auto has_time = [](const TimedRow& one) { return one.time_at != SIZE_MAX; };
  const auto details = std::find_if(sample.rows.begin(), data, has_time);
  if (details == data || &*details < &first || details->filled <= data->filled) return &first;
  const auto header = std::find_if(details, data, [&](const TimedRow& one) {
    return !has_time(one) && one.cells.size() == sample.width && one.filled >= data->filled;
  });
  return header != data && header->filled < first.filled ? &*header : &first;
}

// Titles and details come before the header, and a row of units may follow it. Details may have a date too.
const TimedRow* find_header_row(const TableSample& sample) {
  constexpr std::size_t dated_details_max = 3;
  if (const TimedRow* const of_times = find_header_of_times(sample)) return of_times;
  const auto has_digit_first = [](const std::string& cell) { return !cell.empty() && text::is_digit(cell[0]); };
  const auto rank = [](const TimedRow& row) {
    return std::pair(row.filled, std::ranges::any_of(row.cells, is_time_name));
  };
  const TimedRow* best = nullptr;
  std::size_t dated = 0, dated_filled = 0;
  for (const TimedRow& row : sample.rows) {
    if (sample.is_data(row)) {
      if (++dated > dated_details_max || dated == sample.votes || (best && rank(*best).second && best->filled > 2))
        break;
      dated_filled = std::max(dated_filled, row.filled);
      continue;
    }
    if (!row.cells.empty() && row.cells[0].starts_with("#datatype ")) continue;  // for `influx write`
    const bool names_time = rank(row).second;
    const bool is_title = row.filled < 2 && !(sample.width == 2 && row.cells[0].empty());
    if (is_title || (row.time_at != SIZE_MAX && !names_time) || (row.filled <= dated_filled && !names_time)) continue;
    if (!names_time && (row.cells.size() + 1 < sample.width || has_digit_first(row.cells[0]) ||
                        (sample.time_at < row.cells.size() && has_digit_first(row.cells[sample.time_at]))))
      continue;
    if (best && best->cells == row.cells) break;  // It is repeated on each page.
    if (!best || rank(row) > rank(*best) || (rank(row) == rank(*best) && row.filled <= 2)) best = &row;
  }
  return best ? find_header_after_details(sample, *best) : nullptr;
}

// R writes the number of each row, and no name above it.
bool has_row_labels(const TableSample& sample, const TimedRow& header) {
  if (header.cells.size() + 1 != sample.width || sample.time_at == 0) return false;
  std::int64_t last = -1;
  bool fills_last = false;
  for (const TimedRow& row : sample.rows) {
    if (!sample.is_data(row)) continue;
    const std::int64_t label = text::to_number<std::int64_t>(row.cells[0]).value_or(-1);
    if (label <= std::exchange(last, label)) return false;
    fills_last = fills_last || !row.cells.back().empty();
  }
  return fills_last && !(sample.time_at < header.cells.size() && is_time_name(header.cells[sample.time_at]) &&
                         !is_time_name(header.cells[sample.time_at - 1]));
}

// Exports for spreadsheets guard their digits as ="0012" or '0012.
std::string_view unguarded(std::string_view cell) {
  if (cell.size() > 2 && cell.starts_with("=\"") && cell.find('"', 2) == cell.size() - 1)
    return cell.substr(2, cell.size() - 3);
  if (cell.size() > 1 && cell[0] == '\'' && cell.find_first_not_of("0123456789", 1) == cell.npos) cell.remove_prefix(1);
  return cell;
}

class TableRows final : public Rows {
 public:
  Status open(const FileOptions& options, text::Encoding* encoding) {
    std::string delimiters = options.separator == "tab" || options.separator == "\\t" ? "\t" : options.separator;
    if (delimiters.size() > 1) return Error{Code::invalid, "--separator: expected one character, or the word tab"};
    if (delimiters.empty()) delimiters = ";\t|,";  // Commas come last, since they also stand in numbers and texts.
    const auto finder = [&](auto lines, bool spreadsheet) { return find_table(lines, delimiters, spreadsheet); };
    auto file = TAKE(csv::TableFile::open_with({options.path, nullptr}, finder, encoding));
    file_.emplace(std::move(file));
    if (file_->columns().size() > Columns::columns_max)
      return Error{Code::full, fmt::format("{} has {} columns, but at most {} can be imported; split the file",
                                           options.path, file_->columns().size(), Columns::columns_max)};
    names_ = options.columns.empty() ? file_->columns() : text::split(options.columns, ',');
    if (names_.size() != file_->columns().size())
      return Error{Code::invalid, fmt::format("--columns has {} names, but {} has {} columns", names_.size(),
                                              options.path, file_->columns().size())};
    std::set<std::string> seen;
    for (std::string& name : names_) {
      name = text::trim(name);
      if (name.empty()) name = fmt::format("column_{}", cells_.size() + 1);
      if (!seen.insert(name).second) name += fmt::format("_{}", cells_.size() + 1);
      cells_.push_back({name, {}});
    }
    return Ok{};
  }

  Result<bool> next() override {
    auto got = file_->next();
    const bool has_other_width = !got && got.error().what.ends_with(csv::bad_rows_advice);
    if (!has_other_width && (!got || !*got)) return got;
    const auto& row = file_->cells();
    if (has_data_ && time_at_ < row.size() && row[time_at_] == header()[time_at_] && row[0] == header()[0] &&
        !std::ranges::equal(row, header()))
      return Error{Code::corrupt, place() + ": a table with other columns begins here; split the file"};
    if (has_other_width) return got;
    has_data_ = has_data_ || (time_at_ < row.size() && time_kind_of(row[time_at_]) != TimeKind::none);
    for (std::size_t i = 0; i < cells_.size(); ++i) cells_[i].text = unguarded(row[i]);
    return true;
  }
  const std::vector<std::string>& header() const { return file_->columns(); }
  bool has_dated_header() const { return has_dated_header_; }
  bool was_short() const override { return file_->was_short(); }
  std::string place() const override { return file_->place(); }

 private:
  csv::Layout find_table(std::span<const std::string> lines, std::string_view delimiters, bool spreadsheet) {
    TableSample sample{};
    for (const char delimiter : delimiters) {
      TableSample other =
          sample_table(lines, {delimiter, delimiter != '\t' || spreadsheet || quotes_between_tabs(lines)});
      if (other.votes > sample.votes + sample.votes / 2) sample = std::move(other);
    }
    const TimedRow* const header = find_header_row(sample);
    csv::Layout layout{sample.dialect, std::vector<std::string>(sample.width), 0, {}, 0};
    if (sample.votes == 0) {  // The flags may still name a time, and otherwise the error lists the columns.
      layout = csv::find_layout(lines, {delimiters.back(), true, {}, {}}, spreadsheet);
      if (layout.problem_line > 0 || layout.columns.size() == 1)
        layout.problem = "found no table with a column of times; see --separator and --format";
    } else if (header) {
      layout.columns = header->cells;
      has_dated_header_ = header == find_header_of_times(sample);
      // Door terminals align their header with further tabs.
      if (sample.dialect.delimiter == '\t' && header->filled == sample.width) std::erase(layout.columns, "");
      layout.columns.resize(layout.columns.size() - csv::blank_tail(layout.columns, sample.width));
      if (has_row_labels(sample, *header)) layout.columns.emplace(layout.columns.begin(), row_label_column);
      layout.first_row = header->behind;
      if (sample.time_at < layout.columns.size() && !layout.columns[sample.time_at].empty()) time_at_ = sample.time_at;
    }
    layout.short_rows = true;
    const char found = layout.dialect.delimiter;
    shape_ = {"", header != nullptr || sample.votes == 0, found == ','};
    shape_.format =
        fmt::format("a table with {} between its cells and {}", found == '\t' ? "tabs" : fmt::format("\"{}\"", found),
                    shape_.has_header ? fmt::format("a header in line {}", layout.first_row) : "no header");
    return layout;
  }

  std::optional<csv::TableFile> file_;
  std::vector<std::string> names_;
  std::size_t time_at_ = SIZE_MAX;
  bool has_data_ = false, has_dated_header_ = false;
};

}  // namespace

Result<std::unique_ptr<Rows>> open_table(const FileOptions& options, text::Encoding* encoding) {
  auto rows = std::make_unique<TableRows>();
  TRY(rows->open(options, encoding));
  auto header = options.columns.empty() ? rows->header() : std::vector<std::string>();
  // Beside a column of dates, the names 1/2/10 and 1/2/11 are addresses on a bus.
  for (std::string& name : header)
    if (const TimeKind kind = time_kind_of(name);
        rows->has_dated_header() ? kind <= TimeKind::number : kind != TimeKind::clock)
      name.clear();
  return unpivot_time_columns(std::move(rows), std::move(header));
}

}  // namespace edgelog::ops::importing
