#include "streams/sql/encoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "common/json/writer.h"
#include "common/text/base64.h"
#include "streams/query/alarm.h"
#include "streams/query/decoder.h"
#include "streams/sql/api.h"
#include "streams/sql/conversions.h"

namespace edgelog::streams {
namespace {

template <class Number>
void append_number(std::string& to, Number number) {
  std::array<char, 32> digits;
  to.append(digits.data(),
            static_cast<std::size_t>(std::to_chars(digits.begin(), digits.end(), number).ptr - digits.data()));
}

void append_value(std::string& to, sqlite3_value* value, int type) {
  switch (type) {
    case SQLITE_INTEGER: return append_number(to, sqlite3_value_int64(value));
    case SQLITE_BLOB: return json::append_string(to, text::base64(as_bytes(text_of(value))));
    case SQLITE_TEXT: return json::append_string(to, text_of(value));
    default: to += "null";
  }
}

bool is_zero_or_one(sqlite3_value* value) {
  return sqlite3_value_type(value) == SQLITE_INTEGER &&
         (sqlite3_value_int64(value) == 0 || sqlite3_value_int64(value) == 1);
}

// A UNION can put any text into a JSON column, and that text must not add members to the result.
bool is_one_json_value(std::string_view text) {
  thread_local Decoder decoder;
  const auto members = decoder.members(fmt::format(R"({{"":{}}})", text));
  return members && (*members)->size() == 1;
}

}  // namespace

Result<Encoder> Encoder::of(const std::vector<ResultField>& results, const Query& query) {
  Encoder encoder;
  encoder.windowed_ = static_cast<bool>(query.windows);
  auto& fields = encoder.fields_;
  if (query.windows) fields.emplace_back("window_start_ms");
  for (int column = 0; column < std::ssize(results); ++column) {
    const ResultField& result = results[static_cast<std::size_t>(column)];
    const std::string& name = result.name;
    const bool key = sqlite3_stricmp(name.c_str(), "key") == 0;
    if (query.windows && name == "window_start_ms") continue;
    if (name == "retracted" || (key ? encoder.has_key() : std::count(fields.begin(), fields.end(), name) > 0))
      return query.sql_error(Code::invalid,
                             fmt::format("the name of the result column {} is taken; rename it with AS", name));
    if (key) {
      encoder.key_ = column;
      continue;
    }
    encoder.members_.push_back(
        {column, (fields.empty() ? "" : ",") + json::quoted(name) + ':', result.json, result.boolean});
    fields.push_back(name);
  }
  if (!query.alarm.empty()) TRY(encoder.add_alarm_member(query));
  return encoder;
}

// `edgelog watch` looks for the member `alarm`. A single boolean column of another name is repeated under that one.
Status Encoder::add_alarm_member(const Query& query) {
  const auto is_alarm = [](const Member& member) {
    return member.label.ends_with(fmt::format("\"{}\":", alarm_column));
  };
  if (const auto named = std::ranges::find_if(members_, is_alarm); named != members_.end()) {
    named->boolean = true;
    return Ok{};
  }
  const auto booleans = std::ranges::count(members_, true, &Member::boolean);
  if (booleans > 1)
    return query.sql_error(Code::invalid,
                           "several columns are boolean; name the one that raises the alarm with AS alarm");
  if (booleans == 0) return Ok{};
  members_.push_back({std::ranges::find(members_, true, &Member::boolean)->column,
                      fmt::format(",\"{}\":", alarm_column), false, true});
  fields_.emplace_back(alarm_column);
  return Ok{};
}

bool Encoder::encode(const sqlite::Statement& statement, Output& result) {
  result.key.clear();
  if (has_key()) result.key += key_text(sqlite3_column_value(statement.handle(), key_), number_);
  std::string& text = result.value;
  text.clear();
  text += '{';
  if (windowed_) append_number(text += window_member.substr(1), result.time);
  for (const Member& member : members_) {
    sqlite3_value* const value = sqlite3_column_value(statement.handle(), member.column);
    const int type = sqlite3_value_type(value);
    text += member.label;
    if (type == SQLITE_FLOAT) {
      const double real = sqlite3_value_double(value);
      if (!std::isfinite(real)) return false;
      append_real(text, real);
    } else if ((member.json || sqlite3_value_subtype(value) == json_subtype) && is_one_json_value(text_of(value))) {
      text += text_of(value);
    } else if (type == SQLITE_BLOB && text_of(value).starts_with(kept_json_mark) &&
               is_one_json_value(text_of(value).substr(kept_json_mark.size()))) {
      text += text_of(value).substr(kept_json_mark.size());
    } else if (member.boolean && is_zero_or_one(value)) {
      text += sqlite3_value_int64(value) == 1 ? "true" : "false";
    } else {
      append_value(text, value, type);
    }
  }
  text += '}';
  return true;
}

}  // namespace edgelog::streams
