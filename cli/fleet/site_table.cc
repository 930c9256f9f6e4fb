#include "cli/fleet/site_table.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "cli/fleet/given_sheet.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "common/uplink/names.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::size_t table_sites_max = 50'000, table_columns_max = 64, table_cell_bytes_max = 256;

Error table_mistake(const std::string& place, const std::string& what) {
  return {Code::invalid, fmt::format("{}: {}", place, what)};
}

Result<std::vector<std::string>> column_names(const csv::TableFile& table) {
  const std::string place = fmt::format("{}:{}", table.source().name, table.first_line() - 1);
  if (table.columns().size() > table_columns_max) return table_mistake(place, "expected at most 64 columns");
  std::vector<std::string> names;
  for (const std::string& column : table.columns()) {
    std::string name = text::lower_case(without_formula_guards(text::trim(column)));
    if (name.size() > table_cell_bytes_max) return table_mistake(place, "a column's name has more than 256 bytes");
    if (!name.empty() && std::ranges::count(names, name) > 0)
      return table_mistake(place, fmt::format("there are two columns \"{}\"", name));
    names.push_back(std::move(name));
  }
  return names;
}

Result<SiteRow> site_row(const csv::TableFile& table, const std::vector<std::string>& names) {
  SiteRow row{table.place(), {}, {}, {}};
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::string cell = without_formula_guards(text::trim(table.cells()[i]));
    if (cell.size() > table_cell_bytes_max)
      return table_mistake(row.place, fmt::format("{}: expected at most 256 bytes", names[i]));
    if (names[i] == "agent") row.agent = cell;
    if (names[i] == "bundle") row.bundle = cell;
    if (names[i] != "agent" && !names[i].empty() && !cell.empty()) row.labels[names[i]] = cell;
  }
  if (!uplink::valid_agent_id(row.agent))
    return table_mistake(row.place, fmt::format("agent: expected 1 to 64 of a-z 0-9 . _ -, got \"{}\"", row.agent));
  if (row.bundle.size() > 64 || row.bundle.starts_with('.') || row.bundle.find_first_of("/\\\n") != std::string::npos)
    return table_mistake(row.place,
                         fmt::format("bundle: expected the name of a folder beside this file, got \"{}\"", row.bundle));
  return row;
}

Result<std::vector<SiteRow>> site_rows(csv::TableFile& table) {
  const auto names = TAKE(column_names(table));
  std::vector<SiteRow> rows;
  std::map<std::string, std::string> places;
  while (true) {
    const auto more = TAKE(table.next());
    if (!more) break;
    auto row = TAKE(site_row(table, names));
    if (const auto [first, added] = places.emplace(row.agent, row.place); !added)
      return table_mistake(row.place, fmt::format("{} is listed at {} already", row.agent, first->second));
    if (rows.size() == table_sites_max) return table_mistake(row.place, "expected at most 50,000 sites");
    rows.push_back(std::move(row));
  }
  if (rows.empty()) return table_mistake(table.source().name, "expected a row for each site, and found none");
  return rows;
}

}  // namespace

Result<std::string> read_given_file(const std::string& path) {
  auto bytes = io::read_file(path);
  if (!bytes) return Error{Code::invalid, bytes.error().what};
  return bytes;
}

Result<std::vector<SiteRow>> read_site_table(const std::string& path) {
  std::vector<SiteRow> rows;
  const auto take_rows = [&](csv::TableFile& table) -> Status {
    auto found = TAKE(site_rows(table));
    rows = std::move(found);
    return Ok{};
  };
  TRY(read_sheet({path}, {"agent", "bundle"}, take_rows));
  return rows;
}

}  // namespace edgelog::ops::cli
