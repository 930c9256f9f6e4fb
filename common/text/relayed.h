#pragma once
// What a query without windows has computed from the result of another query's window, and corrects when that result
// is corrected. docs/internals/formats.md, "Queries", has the format.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/text/event_columns.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::text {

inline constexpr const char* relay_header = "edgelog.relay";
// The timestamp of a record with that header is a multiple of this, which spares most records the search.
inline constexpr std::int64_t relay_timestamp_step = 10;

struct Relayed {
  std::string_view id;  // It takes the place of the query's name: row 0 replaces the rows of its key, id and window.
  std::int64_t window_ms = 0;
  std::uint32_t row = 0, replaces = 0;
};

inline std::optional<Relayed> read_relay_header(std::string_view header) {
  Relayed relayed{take_until(header, ',')};
  relayed.window_ms = number_in<std::int64_t>(take_until(header, ','), -1);
  relayed.row = number_in<std::uint32_t>(take_until(header, ','));
  relayed.replaces = number_in<std::uint32_t>(header);
  if (!to_number<std::uint64_t>(relayed.id) || relayed.window_ms < 0 || !is_calendar_time(relayed.window_ms))
    return std::nullopt;
  return relayed;
}

}  // namespace edgelog::text
