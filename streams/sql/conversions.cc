#include "streams/sql/conversions.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "common/base/log.h"
#include "common/json/writer.h"
#include "common/text/numbers.h"
#include "streams/query/decoder.h"
#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

std::string_view without_spaces(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
  return text.substr(0, text.find_last_not_of(spaces) + 1);
}

std::string_view without_quotes(std::string_view text) {
  const bool quoted = text.size() >= 2 && text.front() == '"' && text.back() == '"';
  return without_spaces(quoted ? text.substr(1, text.size() - 2) : text);
}

// Takes the number off the front of `rest`.
Cell take_number(std::string_view& rest) {
  if (rest.starts_with('+') && !rest.starts_with("+-")) rest.remove_prefix(1);
  Cell cell{Cell::is_real};
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), cell.real);
  if (error != std::errc() || !std::isfinite(cell.real)) return {};
  const auto size = static_cast<std::size_t>(end - rest.data());
  if (const auto integer = text::to_number<std::int64_t>(rest.substr(0, size)))
    cell = {Cell::is_integer, *integer, cell.real};
  rest.remove_prefix(size);
  return cell;
}

// What follows the number in "21.5 °C" and "80 m2", but not in "21,5", "08:30" or "0x1F".
bool is_unit(std::string_view rest) {
  rest = without_spaces(rest);
  return !rest.empty() && rest.find_first_of("0123456789") > 0 && rest.find_first_of(",.:/-+'x") > 0 &&
         rest.find_first_of("01456789") == std::string_view::npos;
}

void count_as_null(sqlite3_context* context, std::string_view text) {
  if (!text.empty()) static_cast<NonNumbers*>(sqlite3_user_data(context))->note();
}

void call_as_number(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) != SQLITE_TEXT) return sqlite3_result_value(context, arguments[0]);
  const std::string_view text = without_quotes(text_of(arguments[0]));
  if (text == "true" || text == "false") return return_cell(context, spelled_number(text));
  std::string_view rest = text;
  const Cell number = take_number(rest);
  if (number.tag != Cell::is_null && (rest.empty() || is_unit(rest))) return return_cell(context, number);
  count_as_null(context, text);
}

// For CAST, which by its nature reads only the beginning, as in CAST('08:30' AS INTEGER).
void call_castable(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) != SQLITE_TEXT) return sqlite3_result_value(context, arguments[0]);
  const std::string_view text = without_quotes(text_of(arguments[0]));
  if (text == "true" || text == "false") return return_cell(context, spelled_number(text));
  std::string_view rest = text;
  const Cell number = take_number(rest);
  const bool decimal_comma =
      number.tag == Cell::is_integer && rest.size() > 1 && rest[0] == ',' && text::is_digit(rest[1]);
  if (number.tag != Cell::is_null && !decimal_comma) return return_cell(context, number);
  count_as_null(context, text);
}

// A text that is no number stays, so that it differs from every number.
void call_comparable(sqlite3_context* context, int, sqlite3_value** arguments) {
  const Cell number = sqlite3_value_type(arguments[0]) == SQLITE_TEXT ? spelled_number(text_of(arguments[0])) : Cell{};
  number.tag == Cell::is_null ? sqlite3_result_value(context, arguments[0]) : return_cell(context, number);
}

void call_unquoted(sqlite3_context* context, int, sqlite3_value** arguments) {
  thread_local Decoder decoder;
  if (sqlite3_value_type(arguments[0]) == SQLITE_TEXT && text_of(arguments[0]).starts_with('"'))
    if (const auto members = decoder.members(fmt::format(R"({{"":{}}})", text_of(arguments[0]))))
      return return_text(context, (*members)->front().value.text);
  sqlite3_result_value(context, arguments[0]);
}

// A table of an SQLite file can have any value in any column.
template <bool boolean>
void call_json_of(sqlite3_context* context, int, sqlite3_value** arguments) {
  const int type = sqlite3_value_type(arguments[0]);
  if (type == SQLITE_NULL) return;
  const double real = sqlite3_value_double(arguments[0]);
  if (!std::isfinite(real)) return sqlite3_result_error(context, "a number is too large for JSON", -1);
  std::string written;
  if (type == SQLITE_FLOAT)
    append_real(written, real);
  else if (type != SQLITE_INTEGER)
    written = json::quoted(text_of(arguments[0]));
  else if (boolean && (real == 0 || real == 1))
    written = real == 1 ? "true" : "false";
  else
    written = text_of(arguments[0]);
  return_text(context, written);
}

void call_keep_json(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_subtype(arguments[0]) != json_subtype) return sqlite3_result_value(context, arguments[0]);
  const std::string marked = std::string(kept_json_mark).append(text_of(arguments[0]));
  sqlite3_result_blob64(context, marked.data(), marked.size(), SQLITE_TRANSIENT);
}

void call_restored_json(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) != SQLITE_BLOB || !text_of(arguments[0]).starts_with(kept_json_mark))
    return sqlite3_result_value(context, arguments[0]);
  return_text(context, text_of(arguments[0]).substr(kept_json_mark.size()));
  sqlite3_result_subtype(context, json_subtype);
}

// As %, which however cuts off the fractions of its operands.
void call_remainder_of(sqlite3_context* context, int, sqlite3_value** arguments) {
  const bool whole = sqlite3_value_numeric_type(arguments[0]) == SQLITE_INTEGER &&
                     sqlite3_value_numeric_type(arguments[1]) == SQLITE_INTEGER;
  if (any_null(2, arguments) || sqlite3_value_double(arguments[1]) == 0) return;
  if (!whole)
    return sqlite3_result_double(context,
                                 std::fmod(sqlite3_value_double(arguments[0]), sqlite3_value_double(arguments[1])));
  const std::int64_t divisor = sqlite3_value_int64(arguments[1]);
  sqlite3_result_int64(context, divisor == -1 ? 0 : sqlite3_value_int64(arguments[0]) % divisor);
}

Cell number_or_null(sqlite3_value* value) {
  switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER: return {Cell::is_integer, sqlite3_value_int64(value), sqlite3_value_double(value)};
    case SQLITE_FLOAT: return {Cell::is_real, 0, sqlite3_value_double(value)};
    default: return spelled_number(text_of(value));
  }
}

void call_nullif_by_value(sqlite3_context* context, int, sqlite3_value** arguments) {
  const Cell one = number_or_null(arguments[0]), other = number_or_null(arguments[1]);
  const bool whole = one.tag == Cell::is_integer && other.tag == Cell::is_integer;
  const bool numbers = one.tag != Cell::is_null && other.tag != Cell::is_null;
  if (whole ? one.integer != other.integer : !numbers || one.real != other.real)
    sqlite3_result_value(context, arguments[0]);
}

// 7, 7.0 and '7' become one text, which differs from '007'.
void call_as_text(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (any_null(1, arguments)) return;
  if (sqlite3_value_type(arguments[0]) != SQLITE_FLOAT) return return_text(context, text_of(arguments[0]));
  std::string written;
  append_real(written, sqlite3_value_double(arguments[0]));
  return_text(context, std::string_view(written).substr(0, written.size() - (written.ends_with(".0") ? 2 : 0)));
}

// ->> gives 1 for true.
void call_as_truth(sqlite3_context* context, int, sqlite3_value** arguments) {
  const bool whole = sqlite3_value_type(arguments[0]) == SQLITE_INTEGER;
  const std::int64_t number = whole ? sqlite3_value_int64(arguments[0]) : -1;
  if (number != 0 && number != 1) return sqlite3_result_value(context, arguments[0]);
  return_text(context, number == 1 ? "true" : "false");
}

// CAST would give the greatest integer instead.
void call_within_integers(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) == SQLITE_FLOAT && std::abs(sqlite3_value_double(arguments[0])) >= 0x1p63)
    return sqlite3_result_error(context, "a number is too large for CAST to an integer", -1);
  sqlite3_result_value(context, arguments[0]);
}

// Two numbers compare by value, and two other texts by their bytes. `number_against_text` decides the rest; 0 leaves
// that to the bytes too, which is no order to sort by.
template <int number_against_text>
int collate_numbers(void*, int one_size, const void* one_text, int other_size, const void* other_text) {
  const std::string_view one(static_cast<const char*>(one_text), static_cast<std::size_t>(one_size));
  const std::string_view other(static_cast<const char*>(other_text), static_cast<std::size_t>(other_size));
  const Cell left = spelled_number(one), right = spelled_number(other);
  if (left.tag != Cell::is_null && right.tag != Cell::is_null) {
    if (left.real != right.real) return left.real < right.real ? -1 : 1;
    const bool whole = left.tag == Cell::is_integer && right.tag == Cell::is_integer;
    if (!whole && std::abs(left.real) >= 0x1p63) return one.compare(other);  // such as the 20 digits of a SIM card
    if (whole && left.integer != right.integer) return left.integer < right.integer ? -1 : 1;
    return number_against_text == 0 ? 0 : one.compare(other);  // in a sorted list, 012 and 12 are two values
  }
  if (left.tag == right.tag || number_against_text == 0) return one.compare(other);
  return left.tag == Cell::is_null ? -number_against_text : number_against_text;
}

// Most readings have at most two decimals, and writing those needs no search for the shortest digits.
bool append_hundredths(std::string& to, double real) {
  const double size = std::abs(real);
  const auto hundredths = size < 1e9 ? static_cast<std::int64_t>(size * 100 + 0.25) : 0;
  if (hundredths == 0 || static_cast<double>(hundredths) / 100 != size) return false;
  std::array<char, 16> digits{'-'};
  char* end = std::to_chars(digits.data() + (real < 0 ? 1 : 0), digits.data() + 12, hundredths / 100).ptr;
  *end++ = '.';
  *end++ = static_cast<char>('0' + hundredths / 10 % 10);
  if (hundredths % 10 != 0) *end++ = static_cast<char>('0' + hundredths % 10);
  to.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
  return true;
}

}  // namespace

Cell spelled_number(std::string_view text) {
  text = without_quotes(without_spaces(text));
  if (text == "true") return {Cell::is_integer, 1, 1};
  if (text == "false") return {Cell::is_integer, 0, 0};
  const Cell number = take_number(text);
  return text.empty() ? number : Cell{};
}

std::string_view key_text(sqlite3_value* value, std::string& buffer) {
  if (sqlite3_value_type(value) != SQLITE_FLOAT) return text_of(value);
  const double real = sqlite3_value_double(value);
  if (real != std::trunc(real) || std::abs(real) > 0x1p53) return text_of(value);
  return buffer = std::to_string(static_cast<std::int64_t>(real));
}

void append_real(std::string& to, double real) {
  if (append_hundredths(to, real)) return;
  std::array<char, 32> digits;
  const bool whole = std::abs(real) < 1e15 && real == static_cast<double>(static_cast<std::int64_t>(real));
  const auto written = whole ? std::to_chars(digits.begin(), digits.end(), static_cast<std::int64_t>(real))
                             : std::to_chars(digits.begin(), digits.end(), real);
  to.append(digits.data(), static_cast<std::size_t>(written.ptr - digits.data()));
  if (whole) to += ".0";
}

void NonNumbers::note() {
  if (++count_ < next_warning_) return;
  next_warning_ *= 10;
  LOG(warning,
      "{}: a text that is no number was used as one, and counts as NULL ({} so far); declare its field as "
      "\"number\" to get such records as dead letters",
      query_.path, count_);
}

void add_conversions(sqlite::Database& database, NonNumbers& non_numbers) {
  add_function(database, "as_number", 1, call_as_number, &non_numbers);
  add_function(database, "castable", 1, call_castable, &non_numbers);
  add_function(database, "within_integers", 1, call_within_integers);
  sqlite3_create_function(database.handle(), "keep_json", 1, SQLITE_UTF8 | SQLITE_SUBTYPE, nullptr, call_keep_json,
                          nullptr, nullptr);
  constexpr int sets_subtype = 0x1000000;  // SQLITE_RESULT_SUBTYPE, which versions before 3.45 lack and ignore
  sqlite3_create_function(database.handle(), "restored_json", 1, SQLITE_UTF8 | sets_subtype, nullptr,
                          call_restored_json, nullptr, nullptr);
  add_function(database, "remainder_of", 2, call_remainder_of);
  add_function(database, "nullif_by_value", 2, call_nullif_by_value);
  add_function(database, "as_text", 1, call_as_text);
  add_function(database, "as_truth", 1, call_as_truth);
  add_function(database, "comparable", 1, call_comparable);
  add_function(database, "unquoted", 1, call_unquoted);
  add_function(database, "json_of_number", 1, call_json_of<false>);
  add_function(database, "json_of_boolean", 1, call_json_of<true>);
  sqlite3_create_collation(database.handle(), "by_value", SQLITE_UTF8, nullptr, collate_numbers<0>);
  sqlite3_create_collation(database.handle(), "numbers_first", SQLITE_UTF8, nullptr, collate_numbers<-1>);
  sqlite3_create_collation(database.handle(), "numbers_last", SQLITE_UTF8, nullptr, collate_numbers<1>);
}

}  // namespace edgelog::streams
