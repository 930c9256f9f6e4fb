#include "connect/core/fit_parts.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace edgelog::connect {
namespace {

constexpr int array_dimensions_max = 6;  // PostgreSQL's MAXDIM
constexpr std::string_view literal_space = " \t\n\r\v\f";

// The items of PostgreSQL's own text for an array, {1.5,"a b"}, or for a row, (1.5,"a b"), without their quotes.
// Nothing stands for NULL. The database judges the syntax.
// https://www.postgresql.org/docs/current/arrays.html#ARRAYS-IO and rowtypes.html#ROWTYPES-IO-SYNTAX
std::vector<std::optional<std::string>> literal_items(std::string_view text, bool array) {
  const std::string_view ends = array ? ",{}" : ",)";
  std::vector<std::optional<std::string>> items;
  std::string item;
  std::size_t quoted_size = 0;  // of `item`, up to which spaces count
  bool in_quotes = false, had_quotes = false;
  for (std::size_t at = std::min(text.find(array ? '{' : '('), text.size()) + 1; at < text.size(); ++at) {
    const char c = text[at];
    const bool escapes = at + 1 < text.size() && (c == '\\' || (!array && in_quotes && text.substr(at, 2) == "\"\""));
    if (escapes || c == '"') {
      if (escapes) item += text[++at];
      in_quotes = escapes ? in_quotes : !in_quotes;
      had_quotes = true;
      quoted_size = item.size();
    } else if (in_quotes || ends.find(c) == std::string_view::npos) {
      if (!array || had_quotes || !item.empty() || literal_space.find(c) == std::string_view::npos) item += c;
    } else {
      if (array) item.resize(std::max(quoted_size, item.find_last_not_of(literal_space) + 1));
      const bool null = !had_quotes && (item.empty() || (array && (item == "NULL" || item == "null")));
      items.push_back(null ? std::nullopt : std::optional(item));
      item.clear();
      had_quotes = false;
      quoted_size = 0;
    }
  }
  return items;
}

// Without their quotes. https://www.postgresql.org/docs/current/rangetypes.html#RANGETYPES-IO
std::vector<std::string> range_bounds(std::string_view text) {
  std::vector<std::string> bounds;
  bool in_range = false, in_quotes = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (!in_range) {
      in_range = c == '[' || c == '(';
      if (in_range) bounds.emplace_back();
    } else if (at + 1 < text.size() && (c == '\\' || (in_quotes && text.substr(at, 2) == "\"\""))) {
      bounds.back() += text[++at];
    } else if (c == '"') {
      in_quotes = !in_quotes;
    } else if (in_quotes || (c != ',' && c != ']' && c != ')')) {
      bounds.back() += c;
    } else {
      in_range = c == ',';
      if (in_range) bounds.emplace_back();
    }
  }
  return bounds;
}

// The database takes more spellings of these than fit() does, and changes none.
bool is_exact(Type type) {
  return type == Type::boolean || type == Type::int16 || type == Type::int32 || type == Type::int64 ||
         type == Type::uuid;
}

}  // namespace

Fits PartFitter::worst_fit(const Column& column, const Value& value, bool special_values) {
  reader_.clear(value.raw.size(), 1);
  return part(column, value, special_values);
}

Fits PartFitter::part(const Column& column, const Value& value, bool special_values) {
  if (value.kind == Json::null) return Fits::yes;
  if (column.type == Type::range) return bounds(column.parts.front(), value.text);
  if (!column.structured()) {
    if (fit(column, value)) return is_rounded(column, value) ? Fits::rounded : Fits::yes;
    return special_values && is_special_value(column.type, value.text) ? Fits::yes : Fits::no;
  }
  if (value.kind == Json::string) return literal(column, value.text);
  if (column.type == Type::composite) return attributes(column, value.raw, special_values);
  return elements(column.parts.front(), value.raw, special_values, 1);
}

Fits PartFitter::elements(const Column& element, std::string_view array, bool special_values, int dimensions) {
  std::vector<Value> values;
  if (dimensions > array_dimensions_max || !reader_.read_array(array, values)) return Fits::no;
  if (element.type == Type::json) return Fits::yes;
  Fits worst = Fits::yes;
  for (const Value& value : values) {
    const bool dimension = value.raw.starts_with('[') && element.type != Type::array;
    worst = std::min(worst, dimension ? elements(element, value.raw, special_values, dimensions + 1)
                                      : part(element, value, special_values));
  }
  return worst;
}

Fits PartFitter::attributes(const Column& composite, std::string_view object, bool special_values) {
  std::vector<Field> fields;
  if (!reader_.read(object, fields)) return Fits::no;
  Fits worst = Fits::yes;
  for (const Field& field : fields) {
    const auto attribute = std::ranges::find(composite.parts, field.name, &Column::name);
    if (attribute != composite.parts.end())
      worst = std::min(worst, part(*attribute, field.value, special_values));
    else if (field.value.kind != Json::null)
      return Fits::no;
  }
  return worst;
}

// Of a range, [1.5,2), or a multirange, {[1.5,2),(3,)}. The database judges the syntax.
Fits PartFitter::bounds(const Column& subtype, std::string_view ranges) {
  if (is_exact(subtype.type)) return Fits::yes;
  Fits worst = Fits::yes;
  for (std::string& bound : range_bounds(ranges)) {
    bound.erase(bound.find_last_not_of(literal_space) + 1);
    bound.erase(0, bound.find_first_not_of(literal_space));
    if (!bound.empty()) worst = std::min(worst, part(subtype, {Json::string, bound, bound}, true));
  }
  return worst;
}

Fits PartFitter::literal(const Column& column, std::string_view text) {
  const bool array = column.type == Type::array;
  const auto items = literal_items(text, array);
  if (items.empty() || (!array && items.size() > column.parts.size())) return Fits::no;
  Fits worst = Fits::yes;
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Column& type = column.parts[array ? 0 : i];
    if (const auto& item = items[i]; item && !is_exact(type.type))
      worst = std::min(worst, part(type, {Json::string, *item, *item}, true));
  }
  return worst;
}

}  // namespace edgelog::connect
