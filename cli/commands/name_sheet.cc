#include "cli/commands/name_sheet.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/fleet/given_sheet.h"
#include "common/text/utf8.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops::cli {
namespace {

using NameSheet = std::map<std::string, NameSheetRow>;
using SheetColumn = std::optional<std::size_t>;

struct NameColumns {
  SheetColumn site, device, name, room;
};

Result<NameColumns> find_name_columns(const csv::TableFile& table) {
  const auto find = [&](std::string name) {
    if (const SheetColumn exact = csv::find_column(table.columns(), name)) return exact;
    std::ranges::replace(name, '_', ' ');
    return csv::find_column(table.columns(), name);
  };
  const std::string& file = table.source().name;
  for (const char* name : {"site", "device", "given_name", "given_room"})
    if (std::ranges::count(table.columns(), name) > 1)
      return Error{Code::invalid, fmt::format("{}: there are two columns {}", file, name)};
  // In an export, `room` is a field that devices send.
  const bool is_export = find("last_event").has_value();
  const SheetColumn room = find("given_room"), plain_room = find("room");
  if (!room && plain_room && is_export)
    tell(file + ": the column room has what the devices send, and is ignored; to use it, rename it to given_room");
  const NameColumns columns{find("site"), find("device"), find("given_name"), room || is_export ? room : plain_room};
  if (columns.name || columns.room) return columns;
  return Error{Code::invalid, file + ": expected a column given_name or given_room; add one to the header"};
}

Status take_name_row(const csv::TableFile& table, const NameColumns& columns, NameSheet& sheet) {
  const auto cell = [&](SheetColumn column) { return column ? without_formula_guards(table.cells()[*column]) : ""; };
  const NameSheetRow row{table.place(), {cell(columns.name), cell(columns.room)}, cell(columns.site)};
  if (row.given.name.empty() && row.given.room.empty()) return Ok{};
  TRY(check_name_text(row.given.name, row.place + ": given_name"));
  TRY(check_name_text(row.given.room, row.place + ": given_room"));
  const std::string site = row.site, device = cell(columns.device);
  if (site.empty() || device.empty()) return Error{Code::invalid, row.place + ": expected a site and a device"};
  if (sheet.size() == DeviceNames::names_max)
    return Error{Code::invalid, fmt::format("{}: expected at most {} devices", row.place, DeviceNames::names_max)};
  const auto& [key, first] = *sheet.emplace(site + '/' + device, row).first;
  if (first.given.name == row.given.name && first.given.room == row.given.room) return Ok{};
  return Error{Code::invalid, fmt::format("{}: {} has another name or room at {}", row.place, key, first.place)};
}

}  // namespace

Status check_name_text(std::string_view text, std::string_view what) {
  constexpr std::ptrdiff_t characters_max = DeviceName::bytes_max / 4;
  const auto characters = std::ranges::count_if(text, [](unsigned char c) { return (c & 0xc0) != 0x80; });
  const bool is_plain = std::ranges::none_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (is_plain && text::is_utf8(text) && characters <= characters_max) return Ok{};
  return Error{Code::invalid, fmt::format("{}: expected one line of at most {} characters", what, characters_max)};
}

Result<NameSheet> read_name_sheet(const std::string& path, const std::string& encoding) {
  NameSheet sheet;
  const auto read_rows = [&](csv::TableFile& table) -> Status {
    const auto columns = TAKE(find_name_columns(table));
    for (auto more = table.next(); !more || *more; more = table.next()) {
      TRY(more);
      TRY(take_name_row(table, columns, sheet));
    }
    return Ok{};
  };
  TRY(read_sheet({path, encoding}, {"site", "device"}, read_rows));
  return sheet;
}

}  // namespace edgelog::ops::cli
