#include "streams/sql/differences.h"

#include <cmath>

#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

Differences& differences_of(sqlite3_context* context) { return *static_cast<Differences*>(sqlite3_user_data(context)); }

// As /. A third argument says that the quotient is multiplied by its divisor again.
void call_noted_quotient(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const bool whole = sqlite3_value_numeric_type(arguments[0]) == SQLITE_INTEGER &&
                     sqlite3_value_numeric_type(arguments[1]) == SQLITE_INTEGER;
  if (any_null(2, arguments) || sqlite3_value_double(arguments[1]) == 0) return;
  const std::int64_t dividend = sqlite3_value_int64(arguments[0]), divisor = sqlite3_value_int64(arguments[1]);
  if (whole && (dividend != INT64_MIN || divisor != -1)) {
    differences_of(context).dropped_fraction |= count == 2 && dividend % divisor != 0;
    return sqlite3_result_int64(context, dividend / divisor);
  }
  const double quotient = sqlite3_value_double(arguments[0]) / sqlite3_value_double(arguments[1]);
  differences_of(context).kept_fraction |= count == 3 && quotient != std::trunc(quotient);
  sqlite3_result_double(context, quotient);
}

void call_noted_cast(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) == SQLITE_FLOAT) {
    const double real = sqlite3_value_double(arguments[0]);
    differences_of(context).cut_in_cast |= std::trunc(real) != std::round(real);
  }
  sqlite3_result_value(context, arguments[0]);
}

void call_noted_divisor(sqlite3_context* context, int, sqlite3_value** arguments) {
  differences_of(context).divided_by_zero |= !any_null(1, arguments) && sqlite3_value_double(arguments[0]) == 0;
  sqlite3_result_value(context, arguments[0]);
}

void call_noted_truth(sqlite3_context* context, int, sqlite3_value** arguments) {
  const double real = sqlite3_value_double(arguments[0]);
  differences_of(context).kept_number |= real != 0 && real != 1;
  sqlite3_result_value(context, arguments[0]);
}

void call_noted_text(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) == SQLITE_FLOAT) {
    const double real = sqlite3_value_double(arguments[0]);
    differences_of(context).wrote_fraction |= real == std::trunc(real);
  }
  sqlite3_result_value(context, arguments[0]);
}

// The pattern of GLOB that matches what a LIKE would if it respected case.
std::string glob_for(std::string_view pattern) {
  std::string glob;
  for (const char letter : pattern) {
    if (letter == '%' || letter == '_')
      glob += letter == '%' ? '*' : '?';
    else if (letter == '*' || letter == '?' || letter == '[')
      glob += {'[', letter, ']'};
    else
      glob += letter;
  }
  return glob;
}

// SQLite passes the pattern first, and ends each text with a zero.
void call_noted_like(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (any_null(2, arguments)) return;
  const char *const pattern = text_of(arguments[0]).data(), *const value = text_of(arguments[1]).data();
  const bool matches = sqlite3_strlike(pattern, value, 0) == 0;
  bool& noted = differences_of(context).ignored_case;
  if (matches && !noted) noted = sqlite3_strglob(glob_for(pattern).c_str(), value) != 0;
  sqlite3_result_int(context, matches ? 1 : 0);
}

}  // namespace

void Differences::watch_in_file(sqlite::Database& database) {
  add_function(database, "noted_quotient", -1, call_noted_quotient, this);
  add_function(database, "noted_cast", 1, call_noted_cast, this);
  add_function(database, "noted_truth", 1, call_noted_truth, this);
}

void Differences::watch(sqlite::Database& database) {
  watch_in_file(database);
  add_function(database, "noted_divisor", 1, call_noted_divisor, this);
  add_function(database, "noted_text", 1, call_noted_text, this);
  add_function(database, "like", 2, call_noted_like, this);
}

std::vector<std::string> Differences::sentences() const {
  std::vector<std::string> all;
  if (dropped_fraction) all.emplace_back(dropped_fraction_advice);
  if (kept_fraction)
    all.emplace_back(
        "x / 10 * 10 makes no buckets of a field, whose numbers keep their fraction; write floor(x / 10) * 10");
  if (cut_in_cast)
    all.emplace_back(
        "CAST to an integer cut off a fraction that PostgreSQL would round; write round(x) or floor(x) inside it");
  if (ignored_case)
    all.emplace_back(
        "LIKE matched a text in another case, which PostgreSQL would not; x GLOB 'Hall*' respects case, and "
        "lower(x) LIKE 'hall%' ignores it");
  if (divided_by_zero)
    all.emplace_back("a division by zero gave NULL, where PostgreSQL would fail; a / nullif(b, 0) says so in both");
  if (kept_number) all.emplace_back("CAST to BOOLEAN kept a number that is neither 0 nor 1; write x <> 0");
  if (wrote_fraction)
    all.emplace_back("a whole number became a text with a fraction, such as '3.0'; write CAST(x AS INTEGER) for '3'");
  return all;
}

}  // namespace edgelog::streams
