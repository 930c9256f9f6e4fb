#include "streams/query/decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/json/repeats.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "streams/query/cells.h"
#include "streams/query/flat_json.h"

namespace edgelog::streams {
namespace {

template <class T>
bool add_parsed(std::string& row, std::string_view text) {
  const auto number = text::to_number<T>(text);
  if (number) add_cell(row, *number);
  return number.has_value();
}

// Some devices write every number with a fraction, such as 3.0.
bool add_integer(std::string& row, std::string_view text) {
  if (add_parsed<std::int64_t>(row, text)) return true;
  const auto real = text::to_number<double>(text);
  if (!real || *real != std::trunc(*real) || std::abs(*real) >= 0x1p53) return false;
  add_cell(row, static_cast<std::int64_t>(*real));
  return true;
}

// Some devices send their readings as text, such as "21.5".
[[gnu::flatten]] bool add_real(std::string& row, const json::Value& value) {
  const bool is_text = value.kind == json::Kind::string;
  const std::string_view number = is_text ? text::trim(value.text) : value.raw;
  if (is_text ? !text::is_json_number(number, true) : value.kind != json::Kind::number) return false;
  const auto real = real_of(number);
  if (real) add_cell(row, *real);
  return real.has_value();
}

// A comparison in another query gives 1 or 0.
bool add_boolean(std::string& row, const json::Value& value) {
  add_cell(row, std::int64_t{value.raw == "true" || value.raw == "1"});
  return value.kind == json::Kind::boolean || value.raw == "1" || value.raw == "0";
}

// Of a repeated member, SQLite would take the first value.
void add_json(std::string& row, const json::Value& value) {
  const auto cleaned = value.kind == json::Kind::nested ? json::without_repeats(value.raw) : std::nullopt;
  add_cell(row, cleaned ? std::string_view(*cleaned) : value.raw);
}

// Reasons appear in logs and on /readyz, so they never quote a value.
std::string_view describe(const json::Value& value, Type expected) {
  if (value.kind == json::Kind::string) return "text";
  if (value.kind == json::Kind::boolean) return "a boolean";
  if (value.kind == json::Kind::nested) return "an object or array";
  if (expected == Type::integer) return "a fraction or a number out of range";
  return expected == Type::number ? "a number out of range" : "a number";
}

}  // namespace

bool add_value(std::string& row, Type type, const json::Value& value) {
  switch (type) {
    case Type::number: return add_real(row, value);
    case Type::integer: return value.kind == json::Kind::number && add_integer(row, value.raw);
    case Type::boolean: return add_boolean(row, value);
    case Type::text: add_cell(row, value.text); return value.kind == json::Kind::string;
    case Type::json: add_json(row, value); return true;
    case Type::reading:
      if (!add_real(row, value)) row += Cell::is_null;
      return true;
  }
  return false;
}

bool add_number(std::string& row, std::string_view text) {
  return add_parsed<std::int64_t>(row, text) || add_parsed<double>(row, text);
}

Result<const std::vector<json::Field>*> Decoder::members(std::string_view value) {
  reader_.clear(value.size(), 1);
  members_.clear();
  TRY(reader_.read(value, members_));
  return &members_;
}

bool Decoder::has_member(std::string_view name) const {
  return std::ranges::find(members_, name, &json::Field::name) != members_.end();
}

Status Decoder::decode(std::string_view value, const std::vector<Field>& fields, std::string& row) {
  members_.clear();
  if (!read_flat_object(value, members_)) TRY(members(value));
  for (const Field& field : fields) {
    const auto found = std::find_if(members_.rbegin(), members_.rend(),
                                    [&](const json::Field& member) { return member.name == field.name; });
    if (found == members_.rend() || found->value.kind == json::Kind::null) {
      if (!field.optional)
        return Error{Code::invalid, fmt::format("field {} is missing or null; if it is optional, declare it as \"{}?\"",
                                                field.name, name_of(field.type))};
      row += Cell::is_null;
    } else if (!add_value(row, field.type, found->value)) {
      return Error{Code::invalid, fmt::format("field {}: expected {}, got {}", field.name, name_of(field.type),
                                              describe(found->value, field.type))};
    }
  }
  return Ok{};
}

}  // namespace edgelog::streams
