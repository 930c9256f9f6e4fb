#include "streams/sql/exact_functions.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "streams/query/decoder.h"
#include "streams/sql/api.h"
#include "streams/sql/conversions.h"

namespace edgelog::streams {
namespace {

void return_json_string(sqlite3_context* context, std::string_view quoted) {
  if (quoted.find('\\') == std::string_view::npos) return return_text(context, quoted.substr(1, quoted.size() - 2));
  thread_local Decoder decoder;
  const std::string object = fmt::format(R"({{"":{}}})", quoted);
  if (const auto members = decoder.members(object)) return return_text(context, (*members)->front().value.text);
  sqlite3_result_error(context, "a JSON string is not valid Unicode", -1);
}

// Turns the result of -> into that of ->>, or with `nests` that of json_extract(). A wide integer becomes a text.
template <bool nests>
void call_value_of_json(sqlite3_context* context, int, sqlite3_value** arguments) {
  const std::string_view written = text_of(arguments[0]);
  if (written.empty() || written == "null") return;
  if (written[0] == '"') return return_json_string(context, written);
  const bool nested = written[0] == '{' || written[0] == '[';
  if (nested || is_wide_integer(written)) {
    return_text(context, written);
    if (nests && nested) sqlite3_result_subtype(context, json_subtype);
  } else if (const Cell number = spelled_number(written); number.tag != Cell::is_null) {
    return_cell(context, number);
  } else {
    sqlite3_result_double(context, sqlite3_value_double(arguments[0]));  // such as 1e999
  }
}

// The length of the string, number or other character with which `json` begins.
std::size_t json_token_size(std::string_view json) {
  if (json[0] != '"') return std::clamp<std::size_t>(json.find_first_not_of("0123456789+-.eE"), 1, json.size());
  std::size_t end = 1;
  while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
  return std::min(end + 1, json.size());
}

// Puts the wide integers of a JSON text in quotes, since json_each() and json_tree() would round them.
void call_quote_wide_integers(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) != SQLITE_TEXT) return sqlite3_result_value(context, arguments[0]);
  std::string quoted;
  for (std::string_view rest = text_of(arguments[0]); !rest.empty();) {
    const std::string_view token = rest.substr(0, json_token_size(rest));
    is_wide_integer(token) ? quoted.append("\"").append(token).append("\"") : quoted.append(token);
    rest.remove_prefix(token.size());
  }
  return_text(context, quoted);
}

// As comparable(), but a wide integer stays a text, which is greater than all numbers.
void call_comparable_exactly(sqlite3_context* context, int, sqlite3_value** arguments) {
  const std::string_view given = sqlite3_value_type(arguments[0]) == SQLITE_TEXT ? text_of(arguments[0]) : "";
  const Cell number = is_wide_integer(given) && given[0] != '-' ? Cell{} : spelled_number(given);
  number.tag == Cell::is_null ? sqlite3_result_value(context, arguments[0]) : return_cell(context, number);
}

// As /, but two integers give an integer only if nothing remains.
void call_quotient_of(sqlite3_context* context, int, sqlite3_value** arguments) {
  const bool whole = sqlite3_value_numeric_type(arguments[0]) == SQLITE_INTEGER &&
                     sqlite3_value_numeric_type(arguments[1]) == SQLITE_INTEGER;
  if (any_null(2, arguments) || sqlite3_value_double(arguments[1]) == 0) return;
  const std::int64_t dividend = sqlite3_value_int64(arguments[0]), divisor = sqlite3_value_int64(arguments[1]);
  if (whole && (dividend != INT64_MIN || divisor != -1) && dividend % divisor == 0)
    return sqlite3_result_int64(context, dividend / divisor);
  sqlite3_result_double(context, sqlite3_value_double(arguments[0]) / sqlite3_value_double(arguments[1]));
}

}  // namespace

bool is_wide_integer(std::string_view text) {
  constexpr std::size_t digits_min = 19;
  return text.size() >= digits_min && std::ranges::all_of(text.substr(text[0] == '-' ? 1 : 0), text::is_digit) &&
         !text::to_number<std::int64_t>(text);
}

void add_exact_functions(sqlite::Database& database) {
  constexpr int sets_subtype = 0x1000000;  // SQLITE_RESULT_SUBTYPE, which versions before 3.45 lack and ignore
  sqlite3_create_function(database.handle(), "value_or_json", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC | sets_subtype,
                          nullptr, call_value_of_json<true>, nullptr, nullptr);
  add_function(database, "value_of_json", 1, call_value_of_json<false>);
  add_function(database, "comparable_exactly", 1, call_comparable_exactly);
  add_function(database, "quote_wide_integers", 1, call_quote_wide_integers);
  add_function(database, "quotient_of", 2, call_quotient_of);
}

}  // namespace edgelog::streams
