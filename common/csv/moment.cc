#include "common/csv/moment.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/csv/written_time.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::csv {
namespace {

constexpr std::int64_t day_seconds = 86'400, last_second = 253'402'300'799;  // of the year 9999

using text::Date;

bool is_date(Date date) { return date.year >= 1 && text::exists(date); }

using text::skip;

struct Spelled {
  Moment moment;
  bool undecided = false;
};

// Chooses between the two readings of a date. A year of two digits needs dots, a month's name or a known order, since
// any of the three numbers could be the year.
bool choose_day(const WrittenDate& written, DayOrder order, Spelled& out) {
  const bool day_first = is_date(written.date);
  const bool month_first = written.either_order && !written.dots && is_date(written.month_first());
  if (!day_first && !month_first) return false;
  if (written.either_order) {
    if (written.short_year && !written.dots && order == DayOrder::unknown) return false;
    if (day_first != month_first) out.moment.proof = day_first ? DayOrder::day_first : DayOrder::month_first;
    out.undecided = day_first && month_first && order == DayOrder::unknown && written.date.day != written.date.month;
  }
  const bool swap = month_first && (!day_first || order == DayOrder::month_first);
  out.moment.day = days_of(swap ? written.month_first() : written.date);
  return true;
}

bool spelled(std::string_view cell, DayOrder order, Spelled& out) {
  const auto written = read_written_time(cell);
  if (!written || (written->date && !choose_day(*written->date, order, out))) return false;
  if (!written->clock) return true;
  const WrittenClock& clock = *written->clock;
  out.moment.second = (clock.hour * 60 + clock.minute) * 60 + clock.second.value_or(0);
  out.moment.fraction = clock.fraction;
  out.moment.offset_minutes = clock.offset_minutes;
  return clock.hour < 24;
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

}  // namespace edgelog::csv
