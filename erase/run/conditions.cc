#include "erase/run/conditions.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/csv/cells.h"
#include "common/text/lines.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "ops/model/building.h"

namespace edgelog::ops::erasing {
namespace {

constexpr std::size_t listed_values_max = 1000, conditions_max = 16;

Error expected_where() {
  return {Code::invalid, "expected --where FIELD=VALUE, such as --where badge=4711, up to 16 times"};
}

struct ListRow {
  std::size_t line = 0;
  std::vector<std::string> cells;
};

// Without blank rows.
std::vector<ListRow> rows_of_list(std::string_view text, char delimiter) {
  const csv::Dialect dialect{delimiter, true};
  std::vector<ListRow> rows;
  csv::Cells cells;
  for (std::size_t line = 1; !text.empty(); ++line) {
    csv::split(text::take_until(text, '\n'), dialect, cells);
    if (!cells.blank()) rows.push_back({line, {cells.at.begin(), cells.at.end()}});
  }
  return rows;
}

// The delimiter that divides the first row most often. If none does, it is one that divides any row.
std::vector<ListRow> rows_of_list(std::string_view text) {
  const auto cell_counts = [](const std::vector<ListRow>& rows) {
    std::size_t all = 0;
    for (const ListRow& row : rows) all += row.cells.size();
    return std::pair(rows.empty() ? 0 : rows[0].cells.size(), all);
  };
  return std::ranges::max({rows_of_list(text, ','), rows_of_list(text, ';'), rows_of_list(text, '\t')}, {},
                          cell_counts);
}

// A spreadsheet keeps zeros as ="0012", and an export puts an apostrophe before what looks like a formula.
std::string plain_cell(std::string_view cell) {
  if (cell.size() > 3 && cell.starts_with("=\"") && cell.ends_with('"'))
    return std::string(cell.substr(2, cell.size() - 3));
  const bool is_guarded = cell.size() > 1 && cell[0] == '\'' && std::string_view("=+-@").contains(cell[1]);
  return std::string(cell.substr(is_guarded ? 1 : 0));
}

// No value has a line break, so an open quote is a mistake that would join two of them.
Status check_quotes(std::string_view text, const std::string& name) {
  for (std::size_t line = 1; !text.empty(); ++line) {
    const std::string_view row = text::take_until(text, '\n');
    if (std::ranges::any_of(std::string_view(",;\t"),
                            [row](char each) { return csv::quote_is_open(row, {each, true}); }))
      return Error{Code::invalid, fmt::format("{}:{}: a quote is not closed in its line", name, line)};
  }
  return Ok{};
}

std::optional<std::size_t> column_of_field(const ListRow& header, const std::string& field) {
  const auto found = std::ranges::find(header.cells, text::lower_case(field), text::lower_case);
  return found == header.cells.end() ? std::nullopt : std::optional<std::size_t>(found - header.cells.begin());
}

Result<std::string> value_in_row(ListRow row, std::optional<std::size_t> column, const std::string& field) {
  if (column) return *column < row.cells.size() ? plain_cell(row.cells[*column]) : "";
  std::erase(row.cells, "");
  if (row.cells.size() == 1) return plain_cell(row.cells[0]);
  return Error{Code::invalid, fmt::format("expected one value in the line, but it has {} cells. Begin the file with a "
                                          "header that has the column {}, or put a value with a comma in quotes",
                                          row.cells.size(), field)};
}

const Where* condition_on(const std::vector<Where>& conditions, std::string_view field) {
  const auto found =
      std::ranges::find_if(conditions, [field](const Where& each) { return text::lower_case(each.field) == field; });
  return found == conditions.end() ? nullptr : &*found;
}

std::string_view site_in_key(std::string_view key) { return key.substr(0, key.find('/')); }

bool lies_at_site(std::string_view key, std::string_view site) { return site_in_key(key) == site; }

bool may_be_of_device(std::string_view key, std::string_view device) {
  const std::string_view own = key.substr(std::min(key.size(), site_in_key(key).size() + 1));
  return own.empty() || is_key_of(own, device) || is_key_of(device, own) || is_key_of(key, device) ||
         is_key_of(device, key);
}

Status check_fits_key(const std::vector<Where>& conditions, std::string_view part,
                      bool (*fits)(std::string_view key, std::string_view part)) {
  const Where *const keys = condition_on(conditions, "key"), *const parts = condition_on(conditions, part);
  if (keys == nullptr || parts == nullptr ||
      std::ranges::find_first_of(keys->values, parts->values, fits) != keys->values.end())
    return Ok{};
  return Error{Code::invalid,
               fmt::format("the conditions on key and {} contradict each other, and an event must meet both", part)};
}

Status check_no_pattern(const Where& where) {
  const std::string field = text::lower_case(where.field);
  const auto is_pattern = [](const std::string& value) { return value.ends_with('*') || value.ends_with('/'); };
  if ((field != "key" && field != "site" && field != "device") || std::ranges::none_of(where.values, is_pattern))
    return Ok{};
  return Error{Code::invalid, fmt::format("expected a whole {}, without a final * or /. A key such as ams/flat-2 "
                                          "includes the keys below it, and site=ams is a whole site",
                                          field)};
}

}  // namespace

Result<Where> parse_where(const std::string& given) {
  const std::size_t equals = given.find('=');
  if (equals == 0 || equals == std::string::npos || equals + 1 == given.size()) return expected_where();
  Where where{given.substr(0, equals), {given.substr(equals + 1)}};
  if (!text::is_utf8(given) || text::trim(where.field) != where.field)
    return Error{Code::invalid, "--where: expected UTF-8 text, and no space around the field's name"};
  return where;
}

// The file may be a list of people, so no error quotes it.
Result<Where> parse_values_file(const std::string& field, std::string_view bytes, const std::string& name) {
  const auto lines = TAKE(text::read_whole(bytes, name));
  TRY(check_quotes(lines, name));
  const std::vector<ListRow> rows = rows_of_list(lines);
  const auto column = rows.empty() ? std::nullopt : column_of_field(rows[0], field);
  Where where{field, {}};
  for (std::size_t i = column ? 1 : 0; i < rows.size(); ++i) {
    const std::string origin = fmt::format("{}:{}", name, rows[i].line);
    const auto value = value_in_row(rows[i], column, field);
    if (!value) return Error{Code::invalid, origin + ": " + value.error().what};
    if (!value->empty() && where.origins.emplace(*value, origin).second) where.values.push_back(*value);
  }
  if (where.values.empty() || where.values.size() > listed_values_max)
    return Error{Code::invalid,
                 fmt::format("--values-file: expected 1 to 1,000 values, but {} has {}", name, where.values.size())};
  return where;
}

Status check_conditions(const std::vector<Where>& conditions) {
  if (conditions.empty() || conditions.size() > conditions_max) return expected_where();
  for (const Where& where : conditions) {
    TRY(check_no_pattern(where));
    if (condition_on(conditions, text::lower_case(where.field))->values != where.values)
      return Error{Code::invalid, fmt::format("there are two conditions on {0}, and an event must meet both. To erase "
                                              "several values, list them with --field {0} --values-file FILE",
                                              where.field)};
  }
  TRY(check_fits_key(conditions, "site", lies_at_site));
  return check_fits_key(conditions, "device", may_be_of_device);
}

std::vector<std::string> named_sites(const std::vector<Where>& conditions) {
  const Where* where = condition_on(conditions, "site");
  if (where == nullptr) where = condition_on(conditions, "key");
  if (where == nullptr) return {};
  std::set<std::string> sites;
  for (const std::string& value : where->values) sites.emplace(site_in_key(value));
  return {sites.begin(), sites.end()};
}

}  // namespace edgelog::ops::erasing
