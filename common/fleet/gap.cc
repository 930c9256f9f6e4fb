#include "common/fleet/gap.h"

#include <algorithm>

#include "common/json/object.h"
#include "common/text/numbers.h"

namespace edgelog::fleet {

GapRecord read_gap(json::Reader& reader, std::string_view value, WallMillis at) {
  constexpr std::size_t text_max = 255;
  constexpr std::int64_t number_max = 253'402'300'800'000;  // The year 10000, and more events than any gap has.
  reader.clear(value.size(), 1);
  const json::Object fields(reader, value);
  const auto member = [&](std::string_view name) {
    const std::string_view written = fields.value(name).text;
    return std::string(written.size() > text_max ? "" : written);
  };
  const auto number = [&](std::string_view name) {
    const auto read = text::to_number<std::int64_t>(member(name));
    return read && *read >= 0 && *read < number_max ? read : std::nullopt;
  };
  GapRecord gap{
      .reason = member("reason"),
      .input = member("input"),
      .topic = member("stream") == "*" ? "" : member("stream"),
      .of_device = fields.has("source"),
      .from = std::nullopt,
      .until = WallMillis{number("last_ts").value_or(std::clamp<std::int64_t>(at.value(), 0, number_max - 1))},
      .events = number("count"),
      .events_max = number("count_max")};
  // The agent dates a message that it turns away by its receipt, and the device has made it somewhat earlier.
  const std::int64_t under_way_ms = gap.reason == "full" ? 2000 : 0;
  if (const auto first = number("first_ts")) gap.from = WallMillis{std::max<std::int64_t>(0, *first - under_way_ms)};
  if (const auto first = number("source_first"), last = number("source_last"); !gap.events && first && last)
    gap.events = std::max<std::int64_t>(0, *last - *first + 1);
  return gap;
}

}  // namespace edgelog::fleet
