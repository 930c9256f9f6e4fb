#include "cli/pipeline/table_lines.h"

#include <fmt/format.h>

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

}  // namespace

std::string lines_of_table(const streams::TableSpec& table, const std::string& bytes) {
  if (bytes.starts_with("SQLite format 3")) return bytes + '\n';
  std::string lines, doubt;
  const auto add_columns = [&](const std::vector<streams::Field>& fields) -> Status {
    for (const streams::Field& field : fields) lines += (lines.empty() ? "" : ", ") + field.name;
    lines += '\n';
    return Ok{};
  };
  const auto add_row = [&](std::string_view packed) -> Status {
    std::vector<std::string> cells;
    while (!packed.empty()) cells.push_back(text_of_cell(streams::take_cell(packed)));
    lines += joined(cells) + '\n';
    return Ok{};
  };
  const auto unknown_use = [](std::string_view) { return streams::DateUse{}; };
  const Status read =
      streams::read_csv(table, unknown_use, add_columns, add_row, doubt, std::make_shared<const std::string>(bytes));
  return read ? lines : bytes + '\n';
}

}  // namespace edgelog::ops::applying
