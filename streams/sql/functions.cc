#include "streams/sql/functions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "streams/sql/api.h"
#include "streams/sql/conversions.h"
#include "streams/sql/exact_functions.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t previous_entry_bytes = 128;

void call_previous(sqlite3_context* context, int, sqlite3_value** arguments) {
  auto& previous = *static_cast<Previous*>(sqlite3_user_data(context));
  const std::string_view field = text_of(arguments[1]);
  if (std::find(previous.fields.begin(), previous.fields.end(), field) == previous.fields.end()) {
    const std::string message = fmt::format("previous(): expected the name of a result column in single quotes: '{}'",
                                            fmt::join(previous.fields, "', '"));
    sqlite3_result_error(context, message.c_str(), -1);
    return sqlite3_result_error_code(context, SQLITE_NOTFOUND);  // the query is wrong, not the record
  }
  std::string buffer;
  json::Value value = previous.find(key_text(arguments[0], buffer), field);
  // Up to 0.3, the key of a number had a fraction, as in 4711.0.
  if (!buffer.empty() && !previous.knows(buffer)) value = previous.find(text_of(arguments[0]), field);
  if (std::string cell; value.kind == json::Kind::number && add_number(cell, value.raw)) {
    std::string_view packed = cell;
    return_cell(context, take_cell(packed));
  } else if (value.kind == json::Kind::boolean) {
    sqlite3_result_int(context, value.raw == "true" ? 1 : 0);
  } else if (value.kind != json::Kind::null) {
    return_text(context, value.text);
  }
}

// As in PostgreSQL: parts count from 1, or from -1 at the end; a part that does not exist is ''.
void call_split_part(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (any_null(3, arguments)) return;
  const std::string_view text = text_of(arguments[0]), separator = text_of(arguments[1]);
  const auto end_of = [&](std::size_t begin) {
    return separator.empty() ? text.size() : std::min(text.find(separator, begin), text.size());
  };
  const auto after = [&](std::size_t begin) { return end_of(begin) + std::max<std::size_t>(separator.size(), 1); };
  std::int64_t part = sqlite3_value_int64(arguments[2]);
  if (part < 0) {
    ++part;
    for (std::size_t begin = 0; begin <= text.size(); begin = after(begin)) ++part;
  }
  std::size_t begin = 0;
  for (; part > 1 && begin <= text.size(); --part) begin = after(begin);
  return_text(context, part == 1 && begin <= text.size() ? text.substr(begin, end_of(begin) - begin) : "");
}

}  // namespace

Status Previous::remember(const Output& result) {
  const auto [entry, added] = values_.try_emplace(result.key);
  if (added) bytes_ += previous_entry_bytes + result.key.size();
  bytes_ = bytes_ - entry->second.size() + result.value.size();
  entry->second = result.value;
  if (bytes_ > query_.memory) return query_.out_of_memory("the results kept for previous()", "use fewer keys");
  return Ok{};
}

json::Value Previous::find(std::string_view key, std::string_view field) {
  const auto entry = values_.find(std::string(key));
  if (entry == values_.end()) return {};
  if (const auto members = decoder_.members(entry->second))
    for (const json::Field& member : **members)
      if (member.name == field) return member.value;
  return {};
}

void add_functions(sqlite::Database& database, const Query& query, Previous& previous) {
  sqlite3_create_function(database.handle(), "previous", 2, SQLITE_UTF8, &previous, call_previous, nullptr, nullptr);
  add_function(database, "split_part", 3, call_split_part);
  add_aggregates(database);
  add_exact_functions(database);
  add_portable_functions(database);
  add_time_functions(database, query);
}

}  // namespace edgelog::streams
