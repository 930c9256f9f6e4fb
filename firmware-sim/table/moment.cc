#include "firmware-sim/table/moment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::firmware {
namespace {

constexpr std::int64_t day_seconds = 86'400, last_second = 253'402'300'799;  // of the year 9999

using text::Date;

bool is_date(Date date) { return date.year >= 1 && text::exists(date); }

using text::skip;

// One to `most` digits; gives how many there were.
std::size_t take_number(std::string_view& text, std::size_t most, std::int64_t& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + std::min(most, text.size()), value);
  const auto digits = static_cast<std::size_t>(end - text.data());
  if (error != std::errc{} || text[0] == '-') return 0;
  text.remove_prefix(digits);
  return digits;
}

// Two numbers below 32 in front of a year. False: no date.
bool order_of(std::int64_t first, std::int64_t second, std::int64_t year, char separator, DayOrder order, Date& date,
              DayOrder& proof) {
  const Date day_first{year, second, first}, month_first{year, first, second};
  const bool may_be_day = is_date(day_first), may_be_month = is_date(month_first) && separator != '.';
  if (!may_be_day && !may_be_month) return false;
  if (may_be_day != may_be_month) proof = may_be_day ? DayOrder::day_first : DayOrder::month_first;
  if (separator == '.') proof = DayOrder::day_first;
  const DayOrder taken = proof != DayOrder::unknown ? proof : order;
  date = taken == DayOrder::month_first ? month_first : day_first;
  return true;
}

struct Spelled {
  Moment moment;
  bool undecided = false;
};

// 2026-12-18, 2026/12/18, 18.12.2026, 12/18/2026; a year of two digits only where the profile gives the order.
bool take_date(std::string_view& text, DayOrder order, Spelled& out) {
  std::int64_t first = 0, second = 0, third = 0;
  const std::size_t digits = take_number(text, 4, first);
  if (digits == 0 || digits == 3 || text.empty()) return false;
  const char separator = text[0];
  if (separator != '-' && separator != '/' && separator != '.') return false;
  if (!skip(text, separator) || take_number(text, 2, second) == 0 || !skip(text, separator)) return false;
  const std::size_t last_digits = take_number(text, 4, third);
  Date date{first, second, third};
  if (digits == 4) {
    if (last_digits == 0 || last_digits > 2 || !is_date(date)) return false;
  } else {
    const bool short_year = last_digits == 2;
    if (last_digits != 4 && !(short_year && (separator == '.' || order != DayOrder::unknown))) return false;
    if (short_year) third += third >= 69 ? 1900 : 2000;  // as POSIX reads them
    if (!order_of(first, second, third, separator, order, date, out.moment.proof)) return false;
    out.undecided = out.moment.proof == DayOrder::unknown && order == DayOrder::unknown && first != second;
  }
  out.moment.day = days_of(date);
  return true;
}

// "AM", "p.m.", behind a space or not.
bool take_half(std::string_view& text, std::int64_t& hour) {
  std::string_view rest = text;
  while (skip(rest, ' ')) continue;
  const char half = rest.empty() ? '\0' : static_cast<char>(rest[0] | 0x20);
  if (half != 'a' && half != 'p') return true;
  rest.remove_prefix(1);
  skip(rest, '.');
  if (!skip(rest, 'm') && !skip(rest, 'M')) return false;
  skip(rest, '.');
  if (hour < 1 || hour > 12) return false;
  hour = hour % 12 + (half == 'p' ? 12 : 0);
  text = rest;
  return true;
}

// "Z", "UTC", "+02:00", "+0200", "-03"; nothing: local.
bool take_offset(std::string_view text, Moment& moment) {
  while (skip(text, ' ')) continue;
  if (text.empty()) return true;
  moment.offset_minutes = 0;
  if (text == "Z" || text == "z" || text == "UTC" || text == "GMT") return true;
  const bool west = text[0] == '-';
  std::int64_t hours = 0, minutes = 0;
  if ((!skip(text, '+') && !skip(text, '-')) || take_number(text, 2, hours) != 2) return false;
  skip(text, ':');
  if (!text.empty() && take_number(text, 2, minutes) != 2) return false;
  moment.offset_minutes = (west ? -1 : 1) * (hours * 60 + minutes);
  return text.empty() && hours <= 18 && minutes < 60;
}

// 3:00, 03:00:05.25, 3:00 PM, and an offset.
bool take_time(std::string_view text, Moment& moment) {
  std::int64_t hour = 0, minute = 0, second = 0;
  if (take_number(text, 2, hour) == 0 || !skip(text, ':') || take_number(text, 2, minute) != 2) return false;
  if (skip(text, ':') && take_number(text, 2, second) != 2) return false;
  if (skip(text, '.') || skip(text, ',')) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    moment.fraction = text.substr(0, digits);
    text.remove_prefix(digits);
    if (digits == 0 || digits > 9) return false;
  }
  if (!take_half(text, hour) || hour > 23 || minute > 59 || second > 60) return false;
  moment.second = (hour * 60 + minute) * 60 + second;
  return take_offset(text, moment);
}

// No-break spaces stand before AM and PM in what newer systems write.
std::string plain_spaces(std::string_view cell) {
  std::string out(cell);
  for (const std::string_view space : {"\xc2\xa0", "\xe2\x80\xaf"})
    for (std::size_t at = out.find(space); at != std::string::npos; at = out.find(space))
      out.replace(at, space.size(), " ");
  return out;
}

bool spelled(std::string_view cell, DayOrder order, Spelled& out) {
  const bool ascii = std::none_of(cell.begin(), cell.end(), [](char c) { return (c & '\x80') != 0; });
  const std::string plain = ascii ? std::string() : plain_spaces(cell);
  const std::string_view whole = ascii ? cell : std::string_view(plain);
  std::string_view text = whole;
  if (take_date(text, order, out)) {
    if (text.empty()) return true;
    if (!skip(text, 'T') && !skip(text, 't') && !skip(text, ' ') && !(skip(text, ',') && skip(text, ' '))) return false;
    while (skip(text, ' ')) continue;
    return take_time(text, out.moment);
  }
  out = {};
  return take_time(whole, out.moment);
}

// 1489020690, 1489020690.5
bool unix_time(std::string_view text, Moment& moment) {
  std::int64_t seconds = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (error != std::errc{} || seconds < 0 || seconds > last_second) return false;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (skip(text, '.')) {
    moment.fraction = text;
    text.remove_prefix(std::min(text.find_first_not_of("0123456789"), text.size()));
  }
  moment.day = seconds / day_seconds;
  moment.second = seconds % day_seconds;
  moment.offset_minutes = 0;
  return text.empty() && moment.fraction.size() <= 9;
}

}  // namespace

void Moment::join(const Moment& other) {
  if (other.day) day = other.day;
  if (other.second) {
    second = other.second;
    fraction = other.fraction;
  }
  if (other.offset_minutes) offset_minutes = other.offset_minutes;
}

std::optional<WallMillis> Moment::wall() const {
  if (!day) return std::nullopt;
  const std::int64_t seconds = *day * day_seconds + second.value_or(0) - offset_minutes.value_or(0) * 60;
  std::int64_t ms = 0;
  for (std::size_t i = 0; i < 3; ++i) ms = ms * 10 + (i < fraction.size() ? fraction[i] - '0' : 0);
  return WallMillis{seconds * 1'000 + ms};
}

Reading TimeColumn::read(std::string_view cell, Moment& moment) {
  if (cell.empty()) return Reading::blank;
  if (format_ == TimeFormat::unix_seconds) {
    moment = {};
    return unix_time(cell, moment) ? Reading::good : Reading::other;
  }
  Spelled out;
  if (!spelled(cell, order_, out)) return Reading::other;
  if (out.undecided) return Reading::undecided;
  if (out.moment.proof != DayOrder::unknown) {
    if (order_ == DayOrder::unknown) order_ = out.moment.proof;
    if (order_ != out.moment.proof) return Reading::opposed;
  }
  moment = std::move(out.moment);
  return Reading::good;
}

std::string write_moment(const Moment& moment, TimeFormat format) {
  std::int64_t day = moment.day.value_or(0), second = moment.second.value_or(0);
  if (format == TimeFormat::unix_seconds) {
    const std::int64_t since = day * day_seconds + second;
    return moment.fraction.empty() ? fmt::format("{}", since) : fmt::format("{}.{}", since, moment.fraction);
  }
  if (moment.day && moment.offset_minutes) {
    const std::int64_t since = day * day_seconds + second - *moment.offset_minutes * 60;
    day = since >= 0 ? since / day_seconds : (since + 1) / day_seconds - 1;
    second = since - day * day_seconds;
  }
  const Date date = text::date_of(day);
  const bool us = format == TimeFormat::us_date_time;
  std::string text;
  if (moment.day)
    text = us ? fmt::format("{:02}/{:02}/{:02}", date.month, date.day, date.year % 100)
              : fmt::format("{:04}-{:02}-{:02}", date.year, date.month, date.day);
  if (!moment.second) return text;
  if (moment.day) text += us ? ' ' : 'T';
  text += fmt::format("{:02}:{:02}:{:02}", second / 3'600, second / 60 % 60, second % 60);
  if (!moment.fraction.empty()) text += '.' + moment.fraction;
  if (moment.offset_minutes && !us) text += 'Z';
  return text;
}

DayOrder day_order(std::string_view cell) {
  Spelled out;
  return spelled(cell, DayOrder::unknown, out) ? out.moment.proof : DayOrder::unknown;
}

}  // namespace edgelog::firmware
