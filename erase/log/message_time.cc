#include "erase/log/message_time.h"

#include <algorithm>
#include <array>
#include <set>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops::erasing {
namespace {

constexpr std::int64_t year_2000_ms = 946'684'800'000;

// Without this, a card or a counter of ten digits would pass for a time.
bool speaks_of_time(std::string_view member) {
  constexpr std::array<std::string_view, 4> words{"t", "ts", "at", "last_seen"};
  constexpr std::array<std::string_view, 6> parts{"time", "date", "epoch", "utc", "_at", "_ts"};
  const std::string name = text::lower_case(member);
  return std::ranges::count(words, name) > 0 ||
         std::ranges::any_of(parts, [&](std::string_view part) { return name.find(part) != std::string::npos; });
}

// The site's zone is unknown, so a local time tells more than the arrival only if it is more than a day earlier.
std::optional<std::int64_t> time_in_value(std::string_view value, std::int64_t arrival_ms) {
  constexpr std::int64_t day_ms = 86'400'000, seconds_max = 100'000'000'000;
  if (const auto iso = text::parse_iso8601(value)) {
    const std::int64_t time_ms = iso->wall().value();
    if (!iso->has_time) return std::nullopt;
    return iso->offset_minutes || time_ms < arrival_ms - day_ms ? time_ms : arrival_ms;
  }
  auto number = text::to_number<std::int64_t>(text::take_until(value, '.'));
  if (!number || *number < 0) return std::nullopt;
  if (*number < seconds_max) return *number * 1000;
  while (*number >= seconds_max * 1000) *number /= 1000;
  return number;
}

// 12:00, 6.1.2027, 2027-01-06, 20270106 with or without its time, or a number since 1970.
bool looks_like_time(std::string_view word, std::int64_t arrival_ms) {
  word = word.substr(0, word.find_last_of("0123456789") + 1);
  const auto separators = std::ranges::count_if(word, std::not_fn(text::is_digit));
  if (word.contains(':') || (separators >= 2 && word.size() >= 6)) return true;
  if (separators == 0 && word.starts_with("20") && (word.size() == 8 || word.size() == 12 || word.size() == 14))
    return true;
  const auto time_ms = time_in_value(word, arrival_ms);
  return time_ms && *time_ms >= year_2000_ms && *time_ms <= arrival_ms;
}

}  // namespace

bool may_state_time(std::string_view message, std::int64_t arrival_ms) {
  constexpr std::string_view digits = "0123456789", parts = "0123456789:./-";
  for (std::size_t at = message.find_first_of(digits); at != std::string_view::npos;) {
    const std::size_t end = message.find_first_not_of(parts, at);
    if (looks_like_time(message.substr(at, end - at), arrival_ms)) return true;
    at = message.find_first_of(digits, end);
  }
  return false;
}

std::optional<std::int64_t> time_in_message(std::string_view message, std::int64_t arrival_ms, json::Reader& reader) {
  reader.clear(message.size(), 1);
  std::vector<json::Field> members;
  if (!reader.read(message, members)) return std::nullopt;
  std::set<std::int64_t> times;
  while (!members.empty()) {
    const json::Field member = members.back();
    members.pop_back();
    if (member.value.raw.starts_with('{')) static_cast<void>(reader.read(member.value.raw, members));
    const auto time_ms = speaks_of_time(member.name) ? time_in_value(member.value.text, arrival_ms) : std::nullopt;
    if (time_ms && *time_ms >= year_2000_ms && *time_ms <= arrival_ms) times.insert(*time_ms);
  }
  return times.size() == 1 ? std::optional(*times.begin()) : std::nullopt;
}

}  // namespace edgelog::ops::erasing
