#include "common/csv/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "common/csv/blank_tail.h"
#include "common/csv/sampled_rows.h"
#include "common/text/utf8.h"

namespace edgelog::csv {
namespace {

// Commas last: they also stand in numbers and texts.
constexpr std::string_view delimiters = ";\t|,";
constexpr std::string_view digits_and_signs = "0123456789.,;:+-/ ";

using Row = SampledRow;

// Rows that are not blank.
std::vector<Row> rows_of(std::span<const std::string> lines, Dialect dialect) {
  std::vector<Row> rows;
  Cells cells;
  for (std::size_t at = 0; at < lines.size();) {
    const std::size_t first = at;
    std::string whole = lines[at++];
    for (bool open = quote_is_open(whole, dialect); open && at < lines.size(); ++at) {
      open = quote_is_open(lines[at], dialect, open);
      whole.append(1, '\n').append(lines[at]);
    }
    split(whole, dialect, cells);
    if (!cells.blank()) rows.push_back({first, at, {cells.at.begin(), cells.at.end()}});
  }
  if (rows.size() > 1 && rows.back().behind >= sample_lines) rows.pop_back();  // it may go on behind the sample
  return rows;
}

std::vector<Dialect> dialects(const Form& form, bool spreadsheet) {
  const bool tabs = form.delimiter == '\t';
  std::vector<Dialect> all{{form.delimiter, !tabs || spreadsheet}};
  if (tabs && !spreadsheet) all.push_back({'\t', true});
  for (const char other : delimiters)
    if (other != form.delimiter) all.push_back({other, true});
  return all;
}

// In lower case for ASCII and Latin-1 letters, with single spaces.
std::string folded(std::string_view name) {
  std::string out;
  for (const char c : text::trim(name)) {
    const bool space = c == ' ' || c == '\n' || c == '\t';
    if (space && out.ends_with(' ')) continue;
    const auto byte = static_cast<std::uint8_t>(c);
    const bool latin = out.ends_with('\xc3') && byte >= 0x80 && byte <= 0x9e && byte != 0x97;
    out += space ? ' ' : static_cast<char>((c >= 'A' && c <= 'Z') || latin ? c + 0x20 : c);
  }
  return out;
}

std::size_t count_wanted(const Row& row, const Form& form) {
  return static_cast<std::size_t>(std::count_if(form.wanted.begin(), form.wanted.end(), [&](const std::string& name) {
    return find_column(row.cells, name).has_value();
  }));
}

Layout refuse(std::size_t line, std::string why) { return {{}, {}, 0, std::move(why), line}; }

Layout header_at(const Row& row, Dialect dialect) { return {dialect, row.cells, row.behind, {}, 0}; }

// The row has some of the columns at most.
Layout refuse_header(const Row& row, const Form& form) {
  std::vector<std::string> missing;
  for (const auto& name : form.wanted)
    if (!find_column(row.cells, name)) missing.push_back(name);
  return refuse(row.line + 1, fmt::format("no column \"{}\"; this row has \"{}\"", fmt::join(missing, "\", \""),
                                          fmt::join(row.cells, "\", \"")));
}

bool regular_behind(const std::vector<Row>& rows, const Row& header, const Form& form) {
  return std::all_of(rows.begin(), rows.end(), [&](const Row& other) {
    return other.line < header.line || other.cells.size() == header.cells.size() ||
           (form.short_rows && other.cells.size() < header.cells.size());
  });
}

// Details above the table may have a wanted name too: the widest row is the header. Where two dialects have it, such as
// tabs with and without quotes, the one that gives regular rows is the file's.
Layout header_with_wanted(std::span<const std::string> lines, const Form& form, const std::vector<Dialect>& all) {
  Row closest;
  std::size_t most = 0;
  std::optional<Layout> irregular;
  for (const Dialect dialect : all) {
    const Row* best = nullptr;
    const auto rows = rows_of(lines, dialect);
    for (const Row& row : rows) {
      const std::size_t found = count_wanted(row, form);
      if (found == form.wanted.size() && (best == nullptr || row.cells.size() > best->cells.size())) best = &row;
      if (found > most || closest.cells.empty()) closest = row;
      most = std::max(most, found);
    }
    if (best != nullptr && regular_behind(rows, *best, {})) return header_at(*best, dialect);
    if (best != nullptr && !irregular) irregular = header_at(*best, dialect);
  }
  return irregular ? *irregular : refuse_header(closest, form);
}

bool has_numbers(const Row& row) {
  return std::any_of(row.cells.begin(), row.cells.end(), [](const std::string& cell) {
    return !cell.empty() && cell.find_first_not_of(digits_and_signs) == std::string::npos;
  });
}

bool is_title(const Row& row) {
  return std::count(row.cells.begin(), row.cells.end(), "") + 1 == static_cast<std::ptrdiff_t>(row.cells.size());
}

// Without a name to look for, the header is the first of the widest rows that have their like behind them.
const Row& widest(const std::vector<Row>& rows, const Form& form) {
  const Row* best = &rows.front();
  bool repeated = false;
  for (std::size_t i = 0; i + 1 < rows.size(); ++i) {
    const std::size_t width = rows[i].cells.size(), next = rows[i + 1].cells.size();
    const bool has_its_like = width == next || (form.short_rows && next < width && !has_numbers(rows[i]));
    if (!has_its_like || (i > 0 && has_numbers(rows[i]))) continue;
    // Spreadsheets pad a title to the width of the table. ",value" is a header with an unnamed index.
    if (is_title(rows[i]) && rows[i].cells.size() > (rows[i].cells[0].empty() ? 2U : 1U)) continue;
    if (!repeated || rows[i].cells.size() > best->cells.size()) best = &rows[i];
    repeated = true;
  }
  return *best;
}

Layout check_names(const Row& row, Dialect dialect) {
  const auto unnamed = static_cast<std::size_t>(std::count(row.cells.begin(), row.cells.end(), ""));
  if (2 * unnamed > row.cells.size())
    return refuse(row.line + 1, fmt::format("{} of {} columns have no name; say which ones are meant with `fields`",
                                            unnamed, row.cells.size()));
  if (row.cells.size() == 1 && row.cells[0].find_first_of(delimiters) != std::string::npos)
    return refuse(row.line + 1, fmt::format("one column, \"{}\"; set `delimiter`", row.cells[0]));
  return header_at(row, dialect);
}

// A dialect that gives several columns, and as many in every row, is the file's.
Layout any_header(std::span<const std::string> lines, const Form& form, const std::vector<Dialect>& all) {
  std::vector<Dialect> order(all);
  std::stable_partition(order.begin(), order.end(), [](Dialect d) { return d.delimiter != ','; });
  std::optional<Layout> with_short_rows;
  for (const Dialect dialect : order) {
    const auto rows = rows_of(lines, dialect);
    if (rows.empty()) return refuse(0, "no header: all cells are empty");
    const Row& row = widest(rows, form);
    if (row.cells.size() < 2) continue;
    if (regular_behind(rows, row, {})) return check_names(row, dialect);
    // One cell with a semicolon in a file of commas is no header.
    const bool is_first = &row == rows.data();
    if (!with_short_rows && is_first && regular_behind(rows, row, form)) with_short_rows = check_names(row, dialect);
  }
  return with_short_rows.value_or(check_names(widest(rows_of(lines, all.front()), form), all.front()));
}

// The columns are known: rows begin where their number is right, behind titles, and behind a header if there is one.
Layout without_header(std::span<const std::string> lines, const Form& form, const std::vector<Dialect>& all) {
  for (const Dialect dialect : all) {
    const auto rows = rows_of(lines, dialect);
    for (const Row& row : rows) {
      if (row.cells.size() - blank_tail(row.cells, form.columns.size()) != form.columns.size()) {
        if (is_title(row)) continue;
        break;
      }
      const bool header = std::equal(form.columns.begin(), form.columns.end(), row.cells.begin(),
                                     [](const auto& a, const auto& b) { return folded(a) == folded(b); });
      return {dialect, form.columns, header ? row.behind : row.line, {}, 0};
    }
  }
  return {all.front(), form.columns, 0, {}, 0};  // the first row says what is wrong
}

}  // namespace

std::vector<SampledRow> sampled_rows(std::span<const std::string> lines, Dialect dialect) {
  return rows_of(lines, dialect);
}

std::optional<std::size_t> find_column(std::span<const std::string> columns, std::string_view name) {
  const auto place = [&](auto found) { return static_cast<std::size_t>(found - columns.begin()); };
  const auto exact = std::find(columns.begin(), columns.end(), name);
  if (exact != columns.end()) return place(exact);
  const std::string wanted = folded(name);
  const auto same = [&](const std::string& column) { return folded(column) == wanted; };
  const auto found = std::find_if(columns.begin(), columns.end(), same);
  if (found == columns.end() || std::find_if(found + 1, columns.end(), same) != columns.end()) return std::nullopt;
  return place(found);
}

Layout find_layout(std::span<const std::string> lines, const Form& form, bool spreadsheet) {
  auto all = dialects(form, spreadsheet);
  std::size_t skipped = 0;
  // Excel's own first line "sep=;".
  if (!lines.empty() && lines[0].starts_with("sep=") && lines[0].size() == 5) {
    all.insert(all.begin(), Dialect{lines[0][4], true});
    lines = lines.subspan(skipped = 1);
  }
  const bool blank = std::all_of(lines.begin(), lines.end(), [](const auto& line) { return text::trim(line).empty(); });
  if (form.header && blank) return refuse(0, "no header: the file is empty");
  auto layout = !form.header          ? without_header(lines, form, all)
                : form.wanted.empty() ? any_header(lines, form, all)
                                      : header_with_wanted(lines, form, all);
  layout.first_row += skipped;
  layout.short_rows = form.short_rows;
  if (layout.problem_line > 0) layout.problem_line += skipped;
  return layout;
}

}  // namespace edgelog::csv
