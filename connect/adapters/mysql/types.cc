#include "connect/adapters/mysql/types.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/adapters/mysql/connection.h"
#include "connect/core/fit.h"

namespace edgelog::connect::mysql {
namespace {

constexpr std::size_t npos = std::string_view::npos;

// The number that follows `mark` in a type, such as the 10 or the 2 of decimal(10,2).
std::optional<int> number_after(char mark, std::string_view type) {
  const std::size_t at = type.find(mark);
  return at == npos ? std::nullopt : std::optional(number_in<int>(type.substr(at + 1)));
}

template <std::int64_t Lowest, std::int64_t Highest>
bool holds_range(const Column&, std::string_view number) {
  const auto value = number_in<std::int64_t>(number);
  return value >= Lowest && value <= Highest;
}

bool holds_unsigned_bigint(const Column&, std::string_view number) {
  const std::string_view whole = text::take_until(number, '.');
  return number.find_first_not_of('0') == npos && text::to_number<std::uint64_t>(whole).has_value();
}

bool holds_bits(const Column& column, std::string_view number) {
  const int bits = number_after('(', column.declared).value_or(1);
  return holds_unsigned_bigint(column, number) && (bits == 64 || number_in<std::uint64_t>(number) >> bits == 0);
}

// FLOAT(M,D) rounds twice: to D places, which is_rounded() knows, and to a float.
bool holds_fraction(const Column& column, std::string_view number) {
  if (number.starts_with('-') && column.declared.find("unsigned") != npos) return false;
  if (column.type != Type::numeric || column.declared.starts_with("decimal")) return true;
  return !is_rounded({"", column.declared.starts_with("float") ? Type::float32 : Type::float64},
                     {Json::number, number, number});
}

// CHAR drops the spaces at the end of a text.
template <bool ThreeBytes>
bool holds_text(const Column& column, std::string_view value) {
  return !(value.ends_with(' ') && column.declared.starts_with("char")) && (!ThreeBytes || fits_utf8mb3(value));
}

// The server would take "ON" for the member "on", and "2" for the second member. It sorts the members of a SET.
bool holds_members(const Column& column, std::string_view value) {
  const bool is_set = column.declared.starts_with("set");
  if (is_set && value.ends_with(',')) return false;
  std::string members = column.declared.substr(column.declared.find('('));
  members.front() = members.back() = ',';
  const auto place_of = [&](std::string_view member, std::size_t from) {
    return members.find(',' + literal(member) + ',', from);
  };
  if (!is_set) return place_of(value, 0) != npos;
  for (std::size_t from = 0; !value.empty(); ++from) {
    from = place_of(text::take_until(value, ','), from);
    if (from == npos) return false;
  }
  return true;
}

// "\x00ff", as a source writes bytes, or else the text's own.
std::string bytes_of(std::string_view value) {
  return (value.starts_with("\\x") ? text::from_hex(value.substr(2)) : std::nullopt).value_or(std::string(value));
}

// BINARY fills a shorter value up with zeros.
bool holds_bytes(const Column& column, std::string_view value) {
  const std::int64_t size = std::ssize(bytes_of(value));
  return column.declared.starts_with("binary") ? size == column.characters_max : size <= column.characters_max;
}

// MySQL's own JSON type keeps a number as an integer of 64 bits or as a double.
bool holds_json_numbers(const Column&, std::string_view json) {
  for (std::size_t at = 0; (at = json.find_first_of("\"-0123456789", at)) != npos;) {
    if (json[at] == '"') {
      for (++at; at < json.size() && json[at] != '"';) at += json[at] == '\\' ? std::size_t{2} : 1;
      ++at;
      continue;
    }
    const std::string_view number = json.substr(at, json.find_first_not_of("+-.0123456789eE", at) - at);
    if (!text::to_number<std::int64_t>(number) && !text::to_number<std::uint64_t>(number) && !double_keeps(number))
      return false;
    at += number.size();
  }
  return true;
}

bool holds_timestamp(const Column&, std::string_view time) {
  constexpr std::int64_t end_ms = std::int64_t{std::numeric_limits<std::int32_t>::max()} * 1000;
  const auto parts = text::parse_iso8601(time);
  return parts && parts->wall().value() >= 1000 && parts->wall().value() < end_ms;
}

// The server would take "12" for twelve seconds, and drop a date.
bool holds_duration(const Column&, std::string_view time) {
  text::skip(time, '-');
  const auto takes = [&](char end, unsigned highest) {
    const auto number = text::to_number<unsigned>(text::take_until(time, end));
    return number && *number <= highest;
  };
  if (!takes(':', 838) || !takes(':', 59)) return false;
  return time.empty() || (takes('.', 59) && std::ranges::all_of(time, text::is_digit));
}

using Holds = bool (*)(const Column&, std::string_view);
struct TypeRow {
  std::string_view name;
  Type type;
  Holds holds = nullptr;
  std::int64_t bytes_max = 0;
};
constexpr std::array<TypeRow, 33> type_rows{{
    {"tinyint", Type::int16, holds_range<-128, 127>},
    {"tinyint unsigned", Type::int16, holds_range<0, 255>},
    {"smallint", Type::int16},
    {"smallint unsigned", Type::int32, holds_range<0, 65'535>},
    {"mediumint", Type::int32, holds_range<-8'388'608, 8'388'607>},
    {"mediumint unsigned", Type::int32, holds_range<0, 16'777'215>},
    {"int", Type::int32},
    {"int unsigned", Type::int64, holds_range<0, 4'294'967'295>},
    {"bigint", Type::int64},
    {"bigint unsigned", Type::numeric, holds_unsigned_bigint},
    {"bit", Type::numeric, holds_bits},
    {"year", Type::int16, holds_range<1901, 2155>},  // 69 would become 2069
    {"decimal", Type::numeric, holds_fraction},
    {"float", Type::float32, holds_fraction},
    {"double", Type::float64, holds_fraction},
    {"char", Type::text},
    {"varchar", Type::text},
    {"tinytext", Type::text, nullptr, 255},
    {"text", Type::text, nullptr, 65'535},
    {"mediumtext", Type::text, nullptr, 16'777'215},
    {"longtext", Type::text},
    {"enum", Type::text, holds_members},
    {"set", Type::text, holds_members},
    {"json", Type::json, holds_json_numbers},
    {"date", Type::date},
    {"datetime", Type::timestamp},
    {"timestamp", Type::timestamptz, holds_timestamp},
    {"time", Type::other, holds_duration},
    {"uuid", Type::uuid},
    {"tinyblob", Type::other, holds_bytes, 255},
    {"blob", Type::other, holds_bytes, 65'535},
    {"mediumblob", Type::other, holds_bytes, 16'777'215},
    {"longblob", Type::other, holds_bytes, 4'294'967'295},
}};

bool is_geometry(std::string_view name) {
  return name.starts_with("geom") || name.ends_with("point") || name.ends_with("linestring") ||
         name.ends_with("polygon");
}

TypeRow row_of(const Definition& definition) {
  std::string name(definition.type_name());
  if (definition.checked_as_json) return {"", Type::json};
  if (name.ends_with("binary")) return {"", Type::other, holds_bytes};
  if (is_geometry(name)) name = "longblob";  // in the server's own format, as a source reads it
  if (definition.type == "tinyint(1)" || definition.type == "bit(1)") return {"", Type::boolean};
  if (name.ends_with("int") && definition.type.find("unsigned") != npos) name += " unsigned";
  const auto* const found = std::ranges::find(type_rows, name, &TypeRow::name);
  return found == type_rows.end() ? TypeRow{"", Type::other} : *found;
}

void set_limits(Column& column, const Definition& definition) {
  const std::string_view name = definition.type_name();
  const int length = number_after('(', definition.type).value_or(0);
  if (name.ends_with("char") || name.ends_with("binary")) column.characters_max = length;
  if (name == "datetime" || name == "timestamp" || name == "time") column.scale = length;
  if (column.holds == holds_fraction && definition.type.find(',') != npos) {
    column.type = Type::numeric;
    column.precision = length;
    column.scale = number_after(',', definition.type);
  }
  if (column.type == Type::text && column.holds == nullptr) {
    const std::string_view characters = definition.character_set();
    column.holds = characters == "utf8" || characters == "utf8mb3" ? holds_text<true> : holds_text<false>;
  }
}

// The server compares a string with a number as doubles. But it also reads an exponent, or many digits, as a double.
bool is_plain_number(std::string_view number) {
  return number.size() <= 65 && number.find_first_of("eE") == npos && text::is_json_number(number, true);
}

}  // namespace

std::string plain_time(Type type, std::string_view time) {
  constexpr std::size_t date_size = 10, seconds_size = 19, with_milliseconds = 23;
  if (type != Type::date && time.size() == with_milliseconds + 1 && time.back() == 'Z' && time[seconds_size] == '.')
    return std::string(time.substr(0, with_milliseconds));
  const auto parts = text::parse_iso8601(time);
  if (!parts) return std::string(time);
  std::string plain = text::format_iso8601(parts->wall()).substr(0, type == Type::date ? date_size : seconds_size);
  if (type != Type::date && !parts->fraction.empty()) plain.append(".").append(parts->fraction.substr(0, 6));
  return plain;
}

// UNIX_TIMESTAMP() takes a column's stored value, also in the hour that occurs twice. A zero date has none.
std::string selected_in_utc(const Definition& column) {
  std::string name = quoted_name(column.name);
  if (column.type_name() != "timestamp") return name;
  return fmt::format(
      "IF(UNIX_TIMESTAMP({0}) > 0, CAST(CAST(TIMESTAMP '1970-01-01 00:00:00' + INTERVAL UNIX_TIMESTAMP({0}) SECOND "
      "AS DATETIME({1})) AS CHAR), CAST({0} AS CHAR))",
      name, number_after('(', column.type).value_or(0));
}

bool fits_utf8mb3(std::string_view text) {
  return std::ranges::none_of(text, [](unsigned char byte) { return byte >= 0xf0; });
}

Column column_of(const Definition& definition) {
  const TypeRow row = row_of(definition);
  Column column{definition.name, row.type, definition.type, row.bytes_max};
  column.counts_bytes = row.bytes_max > 0;
  column.holds = row.holds;
  set_limits(column, definition);
  column.has_default = definition.has_default || definition.numbers_itself();
  // MySQL also says DEFAULT_GENERATED, of a default that is an expression.
  column.generated = definition.extra.find(" generated") != npos;
  // With NO_AUTO_VALUE_ON_ZERO, the word DEFAULT would store 0.
  if (definition.numbers_itself()) column.next_number = "NULL";
  return column;
}

bool append_value(std::string& sql, const Column& column, std::string_view text) {
  if (column.holds == holds_bytes) {
    sql.append("X'").append(text::hex(bytes_of(text))) += '\'';
    return true;
  }
  switch (column.type) {
    case Type::boolean:
      if (text != "true" && text != "false") break;
      sql += text == "true" ? '1' : '0';
      return true;
    case Type::float32:
    case Type::float64:
      if (!text::is_json_number(text, true)) break;
      sql += text;
      if (text.find_first_of("eE") == npos) sql += "e0";  // makes it a double
      return true;
    case Type::int16:
    case Type::int32:
    case Type::int64:
    case Type::numeric:
      if (!is_plain_number(text)) break;
      sql += text;
      return true;
    case Type::timestamptz:  // The session's zone is a fixed offset, so this is exact.
      sql += fmt::format("CONVERT_TZ({}, '+00:00', @@time_zone)", literal(plain_time(column.type, text)));
      return true;
    case Type::timestamp:
    case Type::date: append_literal(sql, plain_time(column.type, text)); return true;
    default: break;
  }
  append_literal(sql, text);
  return text::is_utf8(text);
}

}  // namespace edgelog::connect::mysql
