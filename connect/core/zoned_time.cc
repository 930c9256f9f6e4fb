#include "connect/core/zoned_time.h"

#include <fmt/format.h>

#include "common/text/iso8601.h"
#include "connect/core/sheet.h"

namespace edgelog::connect {

std::optional<std::string> with_utc(const Value& value) {
  const auto time = value.kind == Json::string ? text::parse_iso8601(value.text) : std::nullopt;
  if (!time || time->offset_minutes) return std::nullopt;
  return fmt::format("{}{}Z", value.text, time->has_time ? "" : "T00:00:00");
}

std::optional<std::string> in_local_time(const Value& value,
                                         const std::function<std::string(std::int64_t ms)>& local_time) {
  constexpr std::int64_t surely_ms = 100'000'000'000;  // March 1973; a smaller number may count seconds
  if (!local_time) return std::nullopt;
  if (value.kind == Json::number) {
    const std::int64_t ms = time_in(value.text).value_or(0);
    if (ms < surely_ms) return std::nullopt;
    return fmt::format("{}.{:03}", local_time(ms), ms % 1000);
  }
  const auto time = value.kind == Json::string ? text::parse_iso8601(value.text) : std::nullopt;
  if (!time || !time->offset_minutes) return std::nullopt;
  return fmt::format("{}{}{}", local_time(time->wall().value()), time->fraction.empty() ? "" : ".", time->fraction);
}

}  // namespace edgelog::connect
