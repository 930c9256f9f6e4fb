#include "ops/devices/hours.h"

#include <fmt/core.h>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops {
namespace {

constexpr int minutes_of_day = 24 * 60;

std::optional<int> parse_clock_time(std::string_view written) {
  const int hour = text::number_in<int>(text::take_until(written, ':'), -1), minute = text::number_in<int>(written, -1);
  if (written.size() != 2 || hour < 0 || hour > 24 || minute < 0 || minute > 59) return std::nullopt;
  return hour * 60 + minute;
}

}  // namespace

std::optional<Hours> Hours::parse(std::string_view written) {
  const auto from = parse_clock_time(text::take_until(written, '-')), to = parse_clock_time(written);
  if (!from || !to || *from == *to || *from >= minutes_of_day || *to > minutes_of_day) return std::nullopt;
  return Hours{*from, *to};
}

bool Hours::contains(int minute) const {
  if (from_minute < to_minute) return minute >= from_minute && minute < to_minute;
  return minute >= from_minute || minute < to_minute;
}

std::string Hours::phrase() const {
  return fmt::format("between {:02}:{:02} and {:02}:{:02}", from_minute / 60, from_minute % 60, to_minute / 60,
                     to_minute % 60);
}

}  // namespace edgelog::ops
