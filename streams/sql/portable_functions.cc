// Replaces the functions of SQLite that differ between its versions, or that know only ASCII.
#include <algorithm>
#include <array>
#include <charconv>
#include <clocale>
#include <cmath>
#include <cwctype>

#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "streams/sql/api.h"
#include "streams/sql/functions.h"

namespace edgelog::streams {
namespace {

// Rounds the number as it is written, with halves away from zero: 2.675 gives 2.68, although the nearest double is a
// little less. Negative places round to tens, hundreds and so on. As in a spreadsheet, only 15 digits count, since an
// average of exactly 4.95 often comes out as 4.949999999999999; that does not hold for rounding near the last of them.
double round_decimal(double real, std::int64_t places) {
  std::array<char, 32> buffer{};
  const double size = std::abs(real);
  const bool coarse = size * std::pow(10.0, static_cast<double>(places)) < 1e12;
  constexpr auto format = std::chars_format::scientific;
  const char* const end = coarse ? std::to_chars(buffer.begin(), buffer.end(), size, format, 14).ptr
                                 : std::to_chars(buffer.begin(), buffer.end(), size, format).ptr;
  const std::string_view written(buffer.data(), end);  // such as 2.675e+00
  const std::size_t mark = written.find('e');
  if (mark == std::string_view::npos) return real;  // infinite
  std::string digits(written.substr(0, mark));
  std::erase(digits, '.');
  const std::int64_t kept =
      1 + places + text::number_in<int>(written.substr(mark + (written[mark + 1] == '+' ? 2 : 1)));
  if (kept >= std::ssize(digits)) return real;
  if (kept < 0) return 0;
  const auto count = static_cast<std::size_t>(kept);
  const std::int64_t whole = text::number_in<std::int64_t>(digits.substr(0, count)) + (digits[count] >= '5' ? 1 : 0);
  const double rounded = text::number_in(std::to_string(whole) + 'e' + std::to_string(-places), std::abs(real));
  return real < 0 && whole != 0 ? -rounded : rounded;
}

void call_round(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr std::int64_t places_max = 400;
  if (any_null(count, arguments)) return;
  const std::int64_t places = count == 2 ? sqlite3_value_int64(arguments[1]) : 0;
  sqlite3_result_double(context,
                        round_decimal(sqlite3_value_double(arguments[0]), std::clamp(places, -places_max, places_max)));
}

// The letters of the Latin, Greek, Cyrillic and Armenian scripts have at most two bytes in UTF-8.
template <wint_t (*convert)(wint_t, locale_t)>
void call_change_case(sqlite3_context* context, int, sqlite3_value** arguments) {
  static const locale_t unicode = [] {
    const locale_t found = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    return found != nullptr ? found : newlocale(LC_CTYPE_MASK, "C", nullptr);
  }();
  if (any_null(1, arguments)) return;
  const std::string_view given = text_of(arguments[0]);
  const auto byte = [&](std::size_t at) {
    return at < given.size() ? wint_t{static_cast<unsigned char>(given[at])} : 0;
  };
  std::string changed;
  for (std::size_t at = 0; at < given.size(); ++at) {
    const bool pair = byte(at) >= 0xc2 && byte(at) < 0xe0 && (byte(at + 1) & 0xc0) == 0x80;
    if (pair) ++at;
    if (pair || byte(at) < 0x80)
      text::append_utf8(changed, convert(pair ? (byte(at - 1) & 0x1f) << 6 | (byte(at) & 0x3f) : byte(at), unicode));
    else
      changed += given[at];
  }
  return_text(context, changed);
}

// With `separated`, the first argument goes between the others.
template <bool separated>
void call_concat(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (separated && (count == 0 || any_null(1, arguments))) return;
  std::string joined;
  for (int i = separated ? 1 : 0, parts = 0; i < count; ++i) {
    if (any_null(1, arguments + i)) continue;
    if (separated && parts++ > 0) joined += text_of(arguments[0]);
    joined += text_of(arguments[i]);
  }
  return_text(context, joined);
}

}  // namespace

void add_portable_functions(sqlite::Database& database) {
  add_function(database, "round", 1, call_round);
  add_function(database, "round", 2, call_round);
  add_function(database, "lower", 1, call_change_case<towlower_l>);
  add_function(database, "upper", 1, call_change_case<towupper_l>);
  add_function(database, "concat", -1, call_concat<false>);
  add_function(database, "concat_ws", -1, call_concat<true>);
}

}  // namespace edgelog::streams
