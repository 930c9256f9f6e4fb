#include "cli/import/file/field.h"

#include <fmt/core.h>

#include <cmath>

#include "common/csv/unit.h"
#include "common/json/reader.h"
#include "common/json/writer.h"
#include "common/text/readings.h"

namespace edgelog::ops::importing {
namespace {

// A reader that took 0012, 4E123456 or twenty digits for a number would change them.
bool is_identifier(std::string_view cell) {
  constexpr std::size_t exact_digits_max = 15;
  if (cell.size() < 2 || !text::is_digit(cell[0])) return false;
  bool has_letter = false;
  for (const char c : cell) {
    if (!text::is_digit(c) && c != 'E' && c != 'e') return false;
    has_letter = has_letter || !text::is_digit(c);
  }
  return has_letter ? cell.size() > 5 : cell[0] == '0' || cell.size() > exact_digits_max;
}

std::optional<bool> truth_of(std::string_view cell) {
  constexpr std::string_view on[] = {"true", "1", "1.0", "on", "yes", "open", "active", "wet", "detected", "online"},
                             off[] = {"false",  "0",        "0.0", "off",   "no",
                                      "closed", "inactive", "dry", "clear", "offline"};
  const std::string word = text::lower_case(cell);
  if (std::ranges::count(on, word) > 0) return true;
  return std::ranges::count(off, word) > 0 ? std::optional(false) : std::nullopt;
}

bool is_object_or_list(std::string_view cell) {
  if (!cell.starts_with('{') && !cell.starts_with('[')) return false;
  thread_local json::Reader reader;
  std::vector<json::Field> fields;
  std::vector<json::Value> values;
  reader.clear(cell.size(), 1);
  return static_cast<bool>(cell.starts_with('{') ? reader.read(cell, fields) : reader.read_array(cell, values));
}

// The reverse of csv::Writer::text().
std::string without_guards(std::string_view cell) {
  std::string plain;
  for (std::size_t at = 0; at < cell.size(); ++at) {
    const bool begins_part = at == 0 || std::string_view(",;\t\r\n").contains(cell[at - 1]);
    const std::size_t next = cell[at] == '\'' && begins_part ? cell.find_first_not_of(" \"", at + 1) : cell.size();
    if (next >= cell.size() || !std::string_view("=+-@\t\r\n").contains(cell[next])) plain += cell[at];
  }
  return plain;
}

}  // namespace

Result<FieldRule> parse_field_rule(std::string_view given) {
  std::string_view rest = given;
  const std::string_view column = text::take_until(rest, '=');
  std::string_view factor = text::take_until(rest, ':');
  FieldRule rule{std::string(column), std::string(text::take_until(factor, '*'))};
  if (!factor.empty()) rule.factor = text::to_number<double>(factor).value_or(0);
  bool is_valid = !column.empty() && !rule.field.empty() && std::isnormal(rule.factor);
  for (std::string_view value : text::split(rest, ':')) {
    const std::string_view cell = text::take_until(value, '=');
    rule.words.emplace(cell, value);
    is_valid = is_valid && !value.empty();
  }
  if (is_valid) return rule;
  return Error{Code::invalid, fmt::format("--field: expected a form such as Temp=temperature_c, kWh=energy_wh*1000 or "
                                          "Status=direction:0=in:1=out, got \"{}\"",
                                          given)};
}

Field::Field(FieldRule rule, FieldType type, bool is_reading, csv::Decimal decimal)
    : rule_(std::move(rule)),
      type_(type),
      is_reading_(is_reading),
      numbers_(decimal),
      opening_(fmt::format(",{}:", json::quoted(rule_.field))) {}

csv::Reading Field::append(const Cell& given, EventMembers& members) {
  Cell cell = given;
  std::string unguarded;
  if (rule_.is_exported && cell.type == Cell::Type::untold && cell.text.contains('\''))
    cell.text = unguarded = without_guards(cell.text);
  if (const auto word = rule_.words.find(cell.text); word != rule_.words.end()) cell = {cell.name, word->second};
  if (rule_.takes_json && is_object_or_list(cell.text)) {
    members.fields.append(opening_).append(cell.text);
    return csv::Reading::good;
  }
  return append_plain(cell, members);
}

csv::Reading Field::append_plain(const Cell& cell, EventMembers& members) {
  if (cell.type != Cell::Type::number && is_identifier(cell.text)) {
    if (rule_.field == "value" && is_reading_) return set_aside(cell.text, members);
    if (type_ == FieldType::any) {
      type_ = FieldType::text;
      has_changed_ = true;
    }
  }
  if (type_ == FieldType::boolean) {
    const auto truth = truth_of(cell.text);
    if (!truth) return set_aside(cell.text, members);
    members.fields.append(opening_).append(*truth ? "true" : "false");
  } else if (type_ == FieldType::text) {
    json::append_string(members.fields.append(opening_), cell.text);
  } else if (type_ == FieldType::any && cell.type == Cell::Type::json) {
    members.fields.append(opening_).append(cell.text);
  } else if (type_ == FieldType::any && cell.type == Cell::Type::text) {
    return append_word(cell.text, members);
  } else {
    return append_number(cell, members);
  }
  return csv::Reading::good;
}

// A cell such as "3.4 kWh" says itself what --field would say with *1000.
std::optional<double> Field::factor_for(std::string_view unit) const {
  if (unit.empty() || type_ != FieldType::number) return std::nullopt;
  const bool is_energy = rule_.field.ends_with("_wh");
  if ((!is_energy && !rule_.field.ends_with("_w")) || (rule_.factor != 1 && rule_.factor != 1e3 && rule_.factor != 1e6))
    return std::nullopt;
  const std::string_view base = is_energy && !rule_.is_mean_power ? "Wh" : "W";
  if (unit == base) return 1;
  if (unit.substr(1) != base) return std::nullopt;
  return unit[0] == 'k' ? 1e3 : 1e6;
}

// 72 °F is no temperature_c.
bool Field::takes_unit(std::string_view unit) const {
  if (unit.empty() || rule_.factor != 1 || rule_.is_mean_power) return false;
  if (rule_.from_fahrenheit) return unit == "°F";
  if (type_ == FieldType::any) return csv::is_surely_unit(unit);
  return rule_.field == "value" || rule_.field.ends_with(fmt::format("_{}", plain_name(unit)));
}

// False if the result is out of range.
bool Field::convert(double factor) {
  if (factor == 1 && !rule_.from_fahrenheit) return true;
  double product = text::to_number<double>(number_).value_or(HUGE_VAL) * factor;
  if (rule_.from_fahrenheit) product = std::round((product - 32) / 1.8 * 1'000) / 1'000;
  number_ = fmt::format("{:.15g}", product);
  return std::isfinite(product);
}

csv::Reading Field::append_number(const Cell& cell, EventMembers& members) {
  if (cell.type == Cell::Type::number) number_ = cell.text;
  csv::Reading reading = cell.type == Cell::Type::number ? csv::Reading::good : numbers_.read(cell.text, number_);
  const auto [digits, unit] = csv::split_unit(reading == csv::Reading::other ? cell.text : std::string_view());
  const std::optional<double> own_factor = factor_for(unit);
  if (own_factor || takes_unit(unit)) reading = numbers_.read(digits, number_);
  if (reading == csv::Reading::undecided || reading == csv::Reading::opposed) return reading;
  if (reading != csv::Reading::good) {
    if (type_ == FieldType::number) return set_aside(cell.text, members);
    const std::string word = text::lower_case(cell.text.substr(0, 6));
    if (word != "true" && word != "false") return append_word(cell.text, members);
    members.fields.append(opening_).append(word);
    return csv::Reading::good;
  }
  if (!convert(own_factor.value_or(rule_.factor) * (hours_ > 0 ? hours_ : 1))) return set_aside(cell.text, members);
  if (!std::exchange(has_numbers_, true) && has_written_word_) has_changed_ = true;
  members.fields.append(opening_).append(number_);
  if (!unit.empty() && (type_ == FieldType::any || rule_.field == "value"))
    members.fields += fmt::format(",{}:{}", json::quoted(rule_.field + "_unit"), json::quoted(unit));
  return csv::Reading::good;
}

// Among numbers, "unavailable" would spoil every maximum and the type of a table's column.
csv::Reading Field::append_word(std::string_view word, EventMembers& members) {
  if (has_numbers_ && (word == "NA" || word.starts_with('#') || text::stands_for_no_reading("", word)))
    return set_aside(word, members);
  has_written_word_ = true;
  json::append_string(members.fields.append(opening_), word);
  return csv::Reading::good;
}

csv::Reading Field::set_aside(std::string_view word, EventMembers& members) const {
  json::append_string(is_reading_ ? members.fields.append(R"(,"state":)") : members.extra.append(opening_), word);
  return csv::Reading::other;
}

}  // namespace edgelog::ops::importing
