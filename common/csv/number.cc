#include "common/csv/number.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::csv {
namespace {

using Pair = std::pair<std::string_view, char>;
constexpr std::array<Pair, 8> wide_signs{{{"\xe2\x88\x92", '-'},    // U+2212, minus
                                          {"\xc2\xa0", ' '},        // no-break space
                                          {"\xe2\x80\xaf", ' '},    // narrow no-break space
                                          {"\xe2\x80\x89", ' '},    // thin space
                                          {"\xe2\x80\x99", '\''},   // Swiss thousands
                                          {"\xef\xbc\x8c", ','},    // full-width comma
                                          {"\xef\xbc\x8e", '.'},    // full-width point
                                          {"\xef\xbc\x8d", '-'}}};  // full-width minus
constexpr std::string_view fullwidth_digit = "\xef\xbc";            // and 0x90 to 0x99

struct Number {
  enum class Is : unsigned char { text, whole, decimal, either } is = Is::text;
  Decimal sign = Decimal::unknown;  // proved, unless `is` is `either`
  bool negative = false;
  std::string digits;    // with their points and commas, without other thousands separators
  std::string exponent;  // "e-3"
};

using text::is_digit;

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool all_digits(std::string_view text) { return std::all_of(text.begin(), text.end(), is_digit); }

// As find_first_of(), which would call memchr() for each character.
std::size_t find_either(std::string_view text, char one, char other) {
  const auto* const found = std::ranges::find_if(text, [=](char c) { return c == one || c == other; });
  return found == text.end() ? std::string_view::npos : static_cast<std::size_t>(found - text.begin());
}

// Signs and digits of other scripts and typography as ASCII; empty: something else is there.
std::string to_ascii(std::string_view cell) {
  if (std::ranges::none_of(cell, [](char c) { return (c & '\x80') != 0; })) return std::string(cell);
  std::string out;
  while (!cell.empty()) {
    const auto* wide = std::find_if(wide_signs.begin(), wide_signs.end(),
                                    [&](const Pair& sign) { return cell.starts_with(sign.first); });
    if (wide != wide_signs.end()) {
      out += wide->second;
      cell.remove_prefix(wide->first.size());
    } else if (cell.size() > 2 && cell.starts_with(fullwidth_digit) && is_digit(static_cast<char>(cell[2] - '\x60'))) {
      out += static_cast<char>(cell[2] - '\x60');
      cell.remove_prefix(3);
    } else if ((cell[0] & '\x80') != 0) {
      return {};
    } else {
      out += cell[0];
      cell.remove_prefix(1);
    }
  }
  return out;
}

// Takes off "-3", "+3", "3-" and "(3)"; false: two signs.
bool take_sign(std::string_view& text, bool& negative) {
  if (text.size() > 2 && text.front() == '(' && text.back() == ')') {
    text = text.substr(1, text.size() - 2);
    negative = true;
  } else if (text.size() > 1 && (text.front() == '-' || text.front() == '+')) {
    negative = text.front() == '-';
    text.remove_prefix(1);
  } else if (text.size() > 1 && text.back() == '-') {
    text.remove_suffix(1);
    negative = true;
  }
  return !text.empty() && text.front() != '-' && text.front() != '+';
}

bool take_exponent(std::string_view& text, std::string& exponent) {
  const std::size_t at = find_either(text, 'e', 'E');
  if (at == std::string_view::npos) return true;
  std::string_view power = text.substr(at + 1);
  text = text.substr(0, at);
  const bool negative = power.starts_with('-');
  if (negative || power.starts_with('+')) power.remove_prefix(1);
  exponent = (negative ? "e-" : "e") + std::string(power);
  return !power.empty() && power.size() < 5 && all_digits(power);
}

// What programs write where there is no number: NaN, n/a, #DIV/0!, a dash.
bool is_missing(std::string_view cell) {
  constexpr std::array<std::string_view, 8> marks{"nan", "inf", "infinity", "n/a", "#n/a", "null", "-", "--"};
  if (cell.starts_with('#') && (cell.ends_with('!') || cell.ends_with('?'))) return true;
  if (cell.size() > sizeof "-infinity" || std::ranges::any_of(cell, is_digit)) return false;
  const std::string lower = text::lower_case(cell);
  std::string_view mark = lower;
  if (mark.size() > 2 && (mark[0] == '-' || mark[0] == '+')) mark.remove_prefix(1);
  return std::find(marks.begin(), marks.end(), mark) != marks.end();
}

// "1.234.567": groups of three behind one to three digits.
bool is_grouped(std::string_view whole, char separator) {
  const std::size_t first = whole.find(separator);
  if (first == 0 || first > 3 || whole[0] == '0') return false;
  for (std::size_t at = first; at < whole.size(); at += 4) {
    if (whole[at] != separator || whole.size() - at < 4 || !all_digits(whole.substr(at + 1, 3))) return false;
  }
  return all_digits(whole.substr(0, first));
}

// Takes thousands separators that cannot be decimal signs out of the digits before the first point or comma.
bool take_spaces(std::string_view text, std::string& digits) {
  const std::size_t whole = std::min(find_either(text, '.', ','), text.size());
  const std::size_t separator = find_either(text, ' ', '\'');
  if (separator != std::string_view::npos && (separator > whole || !is_grouped(text.substr(0, whole), text[separator])))
    return false;
  digits = text;
  std::erase_if(digits, [](char c) { return c == ' ' || c == '\''; });
  const bool clean =
      std::all_of(digits.begin(), digits.end(), [](char c) { return is_digit(c) || c == '.' || c == ','; });
  return clean && std::any_of(digits.begin(), digits.end(), is_digit);
}

Decimal sign_of(char c) { return c == '.' ? Decimal::point : Decimal::comma; }
Decimal other_than(char c) { return c == '.' ? Decimal::comma : Decimal::point; }

void classify_separators(Number& number, bool grouped) {
  const std::string_view text = number.digits;
  const std::size_t first = find_either(text, '.', ','), last = text.find_last_of(".,");
  if (first == std::string_view::npos) {
    number.is = Number::Is::whole;
    return;
  }
  const char sign = text[last];
  const std::size_t behind = text.size() - last - 1;
  if (first == last) {
    const bool thousands = !grouped && number.exponent.empty() && behind == 3 && is_grouped(text, sign);
    number.is = thousands ? Number::Is::either : Number::Is::decimal;
    number.sign = thousands ? Decimal::unknown : sign_of(sign);
  } else if (text[first] != sign && text.find(sign) == last && is_grouped(text.substr(0, last), text[first])) {
    number.is = Number::Is::decimal;
    number.sign = sign_of(sign);
  } else if (is_grouped(text, sign)) {
    number.is = Number::Is::decimal;
    number.sign = other_than(sign);
  }
}

Number parse(std::string_view cell) {
  Number number;
  if (cell.empty() || is_letter(cell[0])) return number;
  const std::string ascii = to_ascii(cell);
  std::string_view text = ascii;
  if (!take_sign(text, number.negative) || !take_exponent(text, number.exponent)) return number;
  if (take_spaces(text, number.digits)) classify_separators(number, text.size() != number.digits.size());
  return number;
}

std::string to_json(const Number& number, Decimal decimal) {
  std::string digits = number.digits;
  const char sign = decimal == Decimal::comma ? ',' : '.';
  std::erase_if(digits, [&](char c) { return !is_digit(c) && c != sign; });
  std::replace(digits.begin(), digits.end(), ',', '.');
  if (digits.ends_with('.')) digits.pop_back();
  const std::size_t zeros = std::min(digits.find_first_not_of('0'), digits.size());
  digits.erase(0, zeros);
  if (digits.empty() || digits[0] == '.') digits.insert(0, 1, '0');
  return (number.negative ? "-" : "") + digits + number.exponent;
}

}  // namespace

Reading NumberColumn::read(std::string_view cell, std::string& json) {
  if (cell.empty()) return Reading::blank;
  const bool as_it_stands = text::is_json_number(cell);
  if (as_it_stands && (decimal_ == Decimal::point || cell.find('.') == std::string_view::npos)) {
    json = cell;
    return Reading::good;
  }
  const Number number = parse(cell);
  if (number.is == Number::Is::text) return is_missing(cell) ? Reading::blank : Reading::other;
  if (number.is == Number::Is::either && decimal_ == Decimal::unknown) return Reading::undecided;
  if (number.is == Number::Is::decimal) {
    if (decimal_ == Decimal::unknown) decimal_ = number.sign;
    if (decimal_ != number.sign) return Reading::opposed;
  }
  json = as_it_stands && decimal_ == Decimal::point ? std::string(cell) : to_json(number, decimal_);
  return Reading::good;
}

Decimal decimal_sign(std::string_view cell) {
  return find_either(cell, '.', ',') == std::string_view::npos ? Decimal::unknown : parse(cell).sign;
}

}  // namespace edgelog::csv
