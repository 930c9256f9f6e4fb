#include "edge-agent/mapping/time_pattern.h"

#include <cctz/time_zone.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <vector>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t time_text_bytes_max = 128;

// `parts`: a letter for each part of a time that it gives.
struct TimeSpecifier {
  std::string_view written, for_cctz, parts;
};

// cctz's own %Y would read 27 as the year 27, and all of 20270103 as one year. Longer specifiers come first.
// clang-format off
constexpr TimeSpecifier time_specifiers[] = {
    {"%S.%f", "%E*S", ""}, {"%T.%f", "%H:%M:%E*S", "HM"}, {"%S.", "%S.", ""}, {"%S", "%E*S", ""},
    {"%Y", "%E4Y", "Y"}, {"%y", "%y", "Y"}, {"%m", "%m", "m"}, {"%b", "%b", "m"}, {"%B", "%B", "m"},
    {"%d", "%d", "d"}, {"%e", " %d", "d"}, {"%a", "%a", ""}, {"%A", "%A", ""},
    {"%H", "%H", "H"}, {"%I", "%I", "I"}, {"%p", "%p", "p"}, {"%M", "%M", "M"},
    {"%F", "%E4Y-%m-%d", "Ymd"}, {"%D", "%m/%d/%y", "Ymd"}, {"%T", "%H:%M:%E*S", "HM"}, {"%R", "%H:%M", "HM"},
    {"%z", "%Ez", "z"}, {"%Z", "", "Z"}, {"%s", "%s", "s"}, {"%%", "%%", ""}};
// clang-format on

// What is expected of a pattern that gives these parts; empty: nothing is missing.
std::string_view missing_from_pattern(std::string parts) {
  std::ranges::sort(parts);
  if (parts.find('s') != std::string::npos) return parts == "s" ? "" : "%s without other specifiers";
  if (parts.ends_with('z')) parts.pop_back();
  if (const std::size_t zone = parts.find('Z'); zone != std::string::npos) parts.erase(zone, 1);
  if (parts == "HMYdm" || parts == "IMYdmp") return "";
  return "a pattern with year, month, day, hour (%H, or %I and %p) and minute, once each";
}

// "GMT+1" is not UTC.
bool has_literal_utc(std::string_view pattern) {
  for (const std::string_view mark : {"UTC", "GMT", "+00:00", "+0000"})
    if (const std::size_t at = pattern.find(mark); at != std::string_view::npos) {
      const std::string_view rest = pattern.substr(at + mark.size());
      if (!rest.starts_with('+') && !rest.starts_with('-')) return true;
    }
  return pattern.ends_with('Z') && !pattern.ends_with("%Z");
}

// The words of a text, and offsets such as -03, which stand for zones without an abbreviation.
std::vector<std::string_view> possible_abbreviations(std::string_view text) {
  const auto is_letter = [](char c) { return std::isalpha(static_cast<unsigned char>(c)) != 0; };
  std::vector<std::string_view> all;
  for (auto at = text.begin(); at != text.end();) {
    auto end = std::find_if_not(at, text.end(), is_letter);
    if (*at == '+' || *at == '-') end = std::find_if_not(at + 1, text.end(), text::is_digit);
    if (end != at) all.emplace_back(at, end);
    at = std::max(end, at + 1);
  }
  return all;
}

std::optional<TimePattern::Time> read_by_format(const std::string& format, std::string_view text,
                                                std::string_view abbreviation) {
  cctz::time_point<std::chrono::milliseconds> at;
  if (!cctz::parse(format, std::string(text), cctz::utc_time_zone(), &at)) return std::nullopt;
  return TimePattern::Time{at.time_since_epoch().count(), abbreviation};
}

}  // namespace

Result<TimePattern> TimePattern::parse(std::string_view text) {
  TimePattern pattern;
  std::string parts;
  for (std::string_view rest = text; !rest.empty();) {
    if (!rest.starts_with('%')) {
      pattern.format_ += rest.front();
      rest.remove_prefix(1);
      continue;
    }
    const TimeSpecifier* known =
        std::ranges::find_if(time_specifiers, [&](const TimeSpecifier& one) { return rest.starts_with(one.written); });
    if (known == std::end(time_specifiers))
      return Error{Code::invalid,
                   "a pattern of %Y %y %m %b %B %d %e %a %A %H %I %p %M %S %S.%f %F %D %T %R %z %Z or %s"};
    if (known->parts == "Z") pattern.abbreviation_at_ = pattern.format_.size();
    pattern.format_ += known->for_cctz;
    parts += known->parts;
    rest.remove_prefix(known->written.size());
  }
  if (const std::string_view missing = missing_from_pattern(parts); !missing.empty())
    return Error{Code::invalid, std::string(missing)};
  pattern.is_unix_time_ = parts == "s";
  pattern.is_local_ = parts.find_first_of("sz") == std::string::npos && !has_literal_utc(text);
  return pattern;
}

std::optional<TimePattern::Time> TimePattern::read(std::string_view text) const {
  if (text.size() > time_text_bytes_max || text.find('\0') != std::string_view::npos) return std::nullopt;
  if (is_unix_time_) return read_unix_time(text);
  if (!abbreviation_at_) return read_by_format(format_, text, {});
  // cctz would skip a %Z without telling what it was.
  for (const std::string_view word : possible_abbreviations(text))
    if (const auto time = read_by_format(std::string(format_).insert(*abbreviation_at_, word), text, word)) return time;
  return std::nullopt;
}

// .NET writes "/Date(1799017805000)/", so the number may count milliseconds.
std::optional<TimePattern::Time> TimePattern::read_unix_time(std::string_view text) const {
  constexpr std::uint64_t seconds_below = 100'000'000'000, milliseconds_below = 1000 * seconds_below;
  const std::string_view format = format_;
  const std::string_view before = format.substr(0, format.find("%s")), after = format.substr(before.size() + 2);
  if (text.size() < before.size() + after.size() || !text.starts_with(before) || !text.ends_with(after))
    return std::nullopt;
  const auto count =
      text::to_number<std::uint64_t>(text.substr(before.size(), text.size() - before.size() - after.size()));
  if (!count || *count >= milliseconds_below) return std::nullopt;
  return Time{static_cast<std::int64_t>(*count < seconds_below ? *count * 1000 : *count)};
}

}  // namespace edgelog::agent
