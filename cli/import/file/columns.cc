#include "cli/import/file/columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/text/secrets.h"
#include "common/text/strings.h"

namespace edgelog::ops::importing {
namespace {

std::string before_equals(const std::string& given) { return given.substr(0, given.find('=')); }

std::size_t part_in(const std::vector<std::string>& parts, std::string_view name) {
  const auto found = std::ranges::find(parts, name);
  return found == parts.end() ? SIZE_MAX : static_cast<std::size_t>(found - parts.begin());
}

// In a query, a field with one of these names would take the place of the event's own column.
std::string field_for(const std::string& column) {
  constexpr std::string_view taken[] = {"site",    "device",         "key", "event_time", "arrival_time",
                                        "time_ms", "window_start_ms"};
  const std::string name = plain_name(column);
  return name.empty() ? column : std::ranges::count(taken, name) > 0 ? name + "_field" : name;
}

bool looks_secret(const std::string& column, FileRules rules) {
  return is_secret_name(column) || (rules == FileRules::present && text::is_common_secret(plain_name(column)));
}

FieldType type_for(const std::set<json::Kind>& kinds) {
  if (kinds.size() != 1) return FieldType::any;
  switch (*kinds.begin()) {
    case json::Kind::string: return FieldType::text;
    case json::Kind::number: return FieldType::number;
    case json::Kind::boolean: return FieldType::boolean;
    default: return FieldType::any;
  }
}

}  // namespace

Status Columns::read_flags() {
  if (!options_.decimal.empty() && options_.decimal != "point" && options_.decimal != "comma")
    return Error{Code::invalid, fmt::format(R"(--decimal: expected point or comma, got "{}")", options_.decimal)};
  if (!options_.decimal.empty()) decimal_ = options_.decimal == "comma" ? csv::Decimal::comma : csv::Decimal::point;
  std::set<std::string> tested;
  for (const std::string& given : options_.where) {
    if (given.find('=') == given.npos || before_equals(given).find('*') != given.npos)
      return Error{Code::invalid, fmt::format(R"(--where: expected COLUMN=PATTERN, got "{}")", given)};
    unmet_.emplace(before_equals(given), "where");
    tested.insert(plain_name(before_equals(given)));
  }
  conditions_ = tested.size();
  for (const std::string& given : options_.fields) {
    auto rule = TAKE(parse_field_rule(given));
    unmet_.emplace(rule.column, "field");
    rules_.push_back(std::move(rule));
  }
  for (const std::string& given : options_.drop) unmet_.emplace(given, "drop");
  for (const std::string& given : options_.text) unmet_.emplace(given, "text");
  for (const std::string& given : options_.fahrenheit) unmet_.emplace(given, "fahrenheit");
  for (const std::string& given : options_.set) {
    std::string_view value = given;
    const std::string name(text::take_until(value, '='));
    Field field({name, name}, type_of_field(name), false, csv::Decimal::point);
    if (name.empty() || value.empty() || field.append({name, value}, constants_) != csv::Reading::good)
      return Error{Code::invalid,
                   fmt::format(R"(--set: expected FIELD=VALUE with a value of that field's type, got "{}")", given)};
  }
  return Ok{};
}

bool Columns::is_among(const std::vector<std::string>& given, const std::string& name) {
  bool found = false;
  for (const std::string& one : given)
    if (means_column(one, name)) {
      unmet_.erase(one);
      found = true;
    }
  return found;
}

// CSV has no types, and a guess would make a text of the card 4711, or localtemp of localTemp.
void Columns::give_stored_field(Column& column, const std::set<json::Kind>& kinds) const {
  const FieldType type = type_for(kinds);
  if (type == FieldType::number) column.quantity = meter::quantity_of(column.name);
  column.is_temperature = type == FieldType::number && column.name == "temperature_c";
  column.field.emplace(FieldRule{.column = column.name,
                                 .field = column.name,
                                 .takes_json = kinds.contains(json::Kind::nested),
                                 .is_exported = true},
                       type, false, decimal_);
}

// A column that merely has the name of a boolean of the event model, such as a meter's `gas`, keeps its numbers.
void Columns::give_field(Column& column, bool is_named_value) {
  const bool has_role = column.time_part != SIZE_MAX || column.device_part != SIZE_MAX || column.names_field ||
                        column.name == series_column || column.name == row_label_column ||
                        column.name == "_measurement" ||
                        (roles_.wide && std::ranges::count(roles_.other_times, column.name) > 0);
  const FieldRule* given = nullptr;
  for (const FieldRule& one : rules_)
    if ((!has_role || one.column.find('*') == one.column.npos) && is_among({one.column}, column.name) && !given)
      given = &one;
  const bool is_text = is_among(options_.text, column.name);
  const bool has_flag = given || is_text || is_among(options_.drop, column.name) ||
                        is_among(options_.fahrenheit, column.name) || !options_.mean_power.empty();
  if (const auto stored = options_.stored.find(column.name);
      stored != options_.stored.end() && !has_role && !has_flag && !roles_.wide && roles_.field_from.empty())
    return give_stored_field(column, stored->second);
  column.is_secret = !given && !has_role && looks_secret(column.name, options_.rules) &&
                     std::ranges::count(roles_.gpio_pins, column.name) == 0;
  if (is_among(options_.drop, column.name) || column.is_secret || (has_role && !given)) return;

  FieldRule rule = given ? *given : FieldRule{column.name, field_for(column.name)};
  const std::string name = plain_name(column.name);
  column.has_named_value = !is_named_value && !given && !roles_.field_from.empty() && name == "value";
  const bool is_reading = roles_.wide || ((name == "state" || name == "value") && roles_.has_one_reading);
  if (is_reading && !given) rule.field = is_text ? "state" : "value";
  FieldType type = is_text ? FieldType::text : rule.factor != 1 ? FieldType::number : type_of_field(rule.field);
  if (!given && type == FieldType::boolean) type = FieldType::any;
  // A lamp's `level` may stand beside a column with the level of the building.
  const auto has_same_field = [&](const auto& other) {
    return other.second.field && !other.second.has_named_value && other.second.field->name() == rule.field;
  };
  if (is_named_value && std::ranges::any_of(columns_, has_same_field)) rule.field += "_value";
  rule.from_fahrenheit = is_among(options_.fahrenheit, column.name);
  if (type == FieldType::number) column.quantity = meter::quantity_of(rule.field);
  rule.is_mean_power = !options_.mean_power.empty() && column.quantity && rule.field == column.quantity->interval;
  column.is_temperature = type == FieldType::number && rule.field == "temperature_c";
  column.field.emplace(std::move(rule), type, is_reading, decimal_);
}

Column* Columns::add(ByName& to, std::string_view name) {
  if (all_.size() >= columns_max) return nullptr;
  return all_.emplace_back(&to.emplace(name, Column{std::string(name)}).first->second);
}

Column* Columns::of_named_value(std::string_view name) {
  if (const auto known = named_values_.find(name); known != named_values_.end()) return &known->second;
  Column* const column = add(named_values_, name);
  if (column) give_field(*column, true);
  return column;
}

Column* Columns::find(std::size_t position, std::string_view name) {
  const auto known = columns_.find(name);
  const bool is_new = known == columns_.end();
  Column* const column = is_new ? add(columns_, name) : &known->second;
  if (!column) return nullptr;
  last_row_.resize(std::max(last_row_.size(), position + 1), column);
  last_row_[position] = column;
  if (!is_new) return column;
  column->time_part = part_in(roles_.time, name);
  column->device_part = part_in(roles_.device, name);
  column->names_field = !name.empty() && name == roles_.field_from;
  for (const std::string& given : options_.where)
    if (is_among({before_equals(given)}, column->name)) column->patterns.push_back(given.substr(given.find('=') + 1));
  give_field(*column, false);
  return column;
}

Status Columns::check() const {
  std::vector<std::string> names;
  for (const Column* column : all_)
    if (names.size() < 30) names.push_back(column->name);
  if (!unmet_.empty())
    return Error{Code::invalid, fmt::format(R"(--{}: there is no column "{}"; the columns are "{}")",
                                            unmet_.begin()->second, unmet_.begin()->first, fmt::join(names, "\", \""))};
  if (!roles_.field_from.empty() && !options_.field_from.empty() &&
      std::ranges::none_of(all_, &Column::has_named_value))
    return Error{Code::invalid, "--field-from needs the readings in a column named value; --columns renames columns"};
  std::map<std::string, std::string> sources;
  for (const std::string& given : options_.set) sources.emplace(before_equals(given), "--set");
  for (const ByName* some : {&columns_, &named_values_})
    for (const auto& [name, column] : *some) {
      if (!column.field || column.has_named_value) continue;
      const std::string& field = column.field->name();
      if (column.field->converts_fahrenheit() && !field.ends_with("_c"))
        return Error{
            Code::invalid,
            fmt::format(
                "--fahrenheit gives degrees Celsius, so the field must say that; add --field '{}=temperature_c'",
                name)};
      if (sources.contains(field))
        return Error{
            Code::invalid,
            fmt::format(R"(both "{}" and "{}" would be the field {}; change one with --field, --drop or --columns)",
                        sources.at(field), name, field)};
      if (!roles_.wide && some == &columns_) sources.emplace(field, name);
    }
  return Ok{};
}

}  // namespace edgelog::ops::importing
