#include "cli/pipeline/table_lines.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/writer.h"
#include "ops/model/format.h"
#include "streams/query/cells.h"
#include "streams/query/csv_table.h"

namespace edgelog::ops::applying {
namespace {

std::string text_of_cell(const streams::Cell& cell) {
  if (cell.tag == streams::Cell::is_integer) return std::to_string(cell.integer);
  if (cell.tag == streams::Cell::is_real) return fmt::format("{}", cell.real);
  return cell.tag == streams::Cell::is_text ? json::quoted(cell.text) : "null";
}

using TextRows = std::vector<std::vector<std::string>>;  // The first one has the columns' names.

// A spreadsheet also saves columns that were once used, without a name and without a value.
void drop_empty_columns(TextRows& rows) {
  for (std::size_t count = rows.front().size(); count > 0; --count) {
    const auto has_value = [&](const auto& row) { return row[count - 1] != "null"; };
    if (rows.front()[count - 1] != fmt::format("column_{}", count) ||
        std::any_of(rows.begin() + 1, rows.end(), has_value))
      continue;
    for (auto& row : rows) row.erase(row.begin() + static_cast<std::ptrdiff_t>(count) - 1);
  }
}

}  // namespace

std::string lines_of_table(const streams::TableSpec& table, const std::string& bytes) {
  if (bytes.starts_with("SQLite format 3")) return bytes + '\n';
  TextRows rows(1);
  const auto add_columns = [&](const std::vector<streams::Field>& fields) -> Status {
    for (const streams::Field& field : fields) rows.front().push_back(field.name);
    return Ok{};
  };
  const auto add_row = [&](std::string_view packed) -> Status {
    std::vector<std::string>& cells = rows.emplace_back();
    while (!packed.empty()) cells.push_back(text_of_cell(streams::take_cell(packed)));
    cells.resize(rows.front().size(), "null");
    return Ok{};
  };
  const auto unknown_use = [](std::string_view) { return streams::DateUse{}; };
  std::string lines, doubt;
  if (!streams::read_csv(table, unknown_use, add_columns, add_row, doubt, std::make_shared<const std::string>(bytes)))
    return bytes + '\n';
  drop_empty_columns(rows);
  for (const auto& row : rows) lines += joined(row) + '\n';
  return lines;
}

}  // namespace edgelog::ops::applying
