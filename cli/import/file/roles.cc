#include "cli/import/file/roles.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/import/file/names.h"
#include "cli/import/file/time_columns.h"
#include "common/text/personal.h"
#include "common/text/utf8.h"
#include "common/text/wildcard.h"

namespace edgelog::ops::importing {
namespace {

Result<Profiles> profile_columns(Rows& rows, const std::string& path) {
  constexpr std::size_t rows_max = 500, profiles_max = 20'000;
  Profiles all;
  std::optional<Error> first_error;
  for (std::size_t row = 0; row < rows_max && all.size() < profiles_max; ++row) {
    const auto got = rows.next();
    if (!got && got.error().code != Code::invalid) return got.error();
    if (!got && !first_error) first_error = got.error();
    if (!got) continue;
    if (!*got) break;
    for (std::size_t at = 0; const Cell& cell : rows.cells()) {
      if (at >= all.size() || all[at].name != cell.name)
        at = static_cast<std::size_t>(std::ranges::find(all, cell.name, &Profile::name) - all.begin());
      if (at == all.size()) all.push_back({std::string(cell.name)});
      all[at++].add(row, cell.text);
    }
  }
  if (!all.empty()) return all;
  return first_error.value_or(Error{Code::invalid, path + " has no rows"});
}

std::string columns_text(const Profiles& all) {
  std::vector<std::string> shown;
  for (const Profile& one : all)
    if (shown.size() < 30) shown.push_back(fmt::format(R"("{}" ({}))", one.name, one.example));
  return fmt::format("the columns are {}", fmt::join(shown, ", "));
}

Status resolve(const Profiles& all, std::string_view flag, std::string& column) {
  auto found = std::ranges::find(all, column, &Profile::name);
  if (found == all.end())
    found = std::ranges::find_if(all, [&](const Profile& one) { return means_column(column, one.name); });
  if (found == all.end())
    return Error{Code::invalid, fmt::format(R"(--{}: there is no column "{}"; {})", flag, column, columns_text(all))};
  column = found->name;
  return Ok{};
}

// In a door's list, the column `name` is a person's.
void guess_devices(const Profiles& all, bool has_header, Roles& roles) {
  const bool has_people = std::ranges::any_of(all, [](const Profile& one) {
    return (text::is_personal_name(one.name) && plain_name(one.name) != "name") ||
           is_one_of(" ac_no enno department verifycode personalnummer abteilung ", one.name);
  });
  const auto rank = [&](const Profile& one) -> std::size_t {
    if (one.name == series_column) return SIZE_MAX;
    return one.filled == 0 || (has_people && plain_name(one.name) == "name") ? 0 : device_rank(one.name);
  };
  if (const Profile& best = *std::ranges::max_element(all, {}, rank); rank(best) > 0) {
    roles.device = {best.name};
    // InfluxDB 1 calls the measurement `name`.
    if (best.name == "name" && all.size() > 1 && all[1].name == "tags") roles.device.emplace_back("tags");
    return;
  }
  std::size_t meters = 0;
  for (const Profile& one : all) {
    if (std::ranges::count(roles.time, one.name) > 0 || is_remark_name(one.name) || one.name == row_label_column)
      continue;
    if (one.filled == 0 && (one.name.starts_with("column_") || type_of_field(one.name) == FieldType::text)) continue;
    if (std::ranges::count(roles.other_times, one.name) > 0) continue;
    // Campbell's loggers number their rows so.
    if (one.name == "RECORD") return;
    if (2 * one.numbers < one.filled || is_quantity_name(one.name) || type_of_field(one.name) == FieldType::text)
      return;
    ++meters;
  }
  roles.wide = has_header && meters > 1;
}

Status find_time(const Profiles& all, const FileOptions& options, Roles& roles) {
  roles.time = guess_time(all);
  if (roles.time.empty())
    return Error{Code::invalid,
                 fmt::format("{}: found no column with times such as 2026-03-01 08:30; name it with --time; {}",
                             options.path, columns_text(all))};
  if (options.rules == FileRules::of_0_7) return Ok{};
  Roles guessed = roles;
  if (guessed.device.empty()) guess_devices(all, false, guessed);
  const Status chosen = choose_among_times(all, guessed.device, roles.time);
  return chosen ? chosen : Error{Code::invalid, options.path + ": " + chosen.error().what};
}

void note_other_columns(const Profiles& all, Roles& roles) {
  for (const Profile& one : all) {
    if (one.kind() != TimeKind::none && one.kind() != TimeKind::number && !is_duration_name(one.name))
      roles.other_times.push_back(one.name);
    if (one.filled > 0 && one.has_gpio_pins) roles.gpio_pins.push_back(one.name);
  }
}

std::string stem_of(std::string_view path) {
  path.remove_prefix(path.rfind('/') + 1);
  if (path.ends_with(".gz") || path.ends_with(".zst")) path = path.substr(0, path.rfind('.'));
  path = path.substr(0, path.rfind('.'));
  // A browser calls the second download "door (1)". As another device, its rows would pass the check for overlaps.
  if (const std::size_t open = path.find_last_not_of("0123456789)");
      path.ends_with(')') && open != path.npos && open > 0 && path[open] == '(' && path.size() - open <= 4)
    path = text::trim(path.substr(0, open));
  return std::string(path);
}

}  // namespace

bool means_column(std::string_view given, std::string_view column) {
  if (given.find('*') != given.npos) return text::matches_wildcards(text::lower_case(given), text::lower_case(column));
  return given == column || (!plain_name(given).empty() && plain_name(given) == plain_name(column));
}

Result<Roles> find_roles(Rows& rows, const FileOptions& options) {
  auto all = TAKE(profile_columns(rows, options.path));
  Roles roles{options.time, options.device, options.name, options.wide, options.field_from};
  for (std::string& column : roles.time) TRY(resolve(all, "time", column));
  for (std::string& column : roles.device) TRY(resolve(all, "device", column));
  if (roles.field_from.empty() && std::ranges::count(all, "_field", &Profile::name) > 0) roles.field_from = "_field";
  if (!roles.field_from.empty()) TRY(resolve(all, "field-from", roles.field_from));
  const auto is_reading = [](const Profile& one) {
    return means_column("state", one.name) || means_column("value", one.name);
  };
  roles.has_one_reading = std::ranges::count_if(all, is_reading) < 2;
  if (roles.time.empty()) TRY(find_time(all, options, roles));
  roles.time_forms = forms_of_time(all, roles.time);
  roles.is_utc = std::ranges::any_of(roles.time, is_utc_name);
  note_other_columns(all, roles);
  if (!roles.device.empty() || !roles.name.empty() || roles.wide) return roles;
  std::erase_if(all, [&](const Profile& one) {
    return std::ranges::any_of(options.drop, [&](const auto& given) { return means_column(given, one.name); });
  });
  if (!all.empty()) guess_devices(all, rows.shape().has_header, roles);
  if (options.rules == FileRules::present && std::ranges::any_of(all, is_climate_name, &Profile::name))
    roles.wide = false;
  roles.is_named_by_file = roles.device.empty() && !roles.wide;
  if (roles.is_named_by_file) roles.name = stem_of(options.path);
  return roles;
}

}  // namespace edgelog::ops::importing
