#pragma once
// Reads the results of queries that later ones correct or retract. Sinks, lakes, commands and other queries all go by
// this. docs/internals/formats.md, "Queries", has the format.
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>

#include "common/text/event_columns.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::text {

inline constexpr const char* query_header = "edgelog.query";
inline constexpr const char* early_header = "edgelog.early";  // The member `final` is ours, and no column.
inline constexpr const char* row_header = "edgelog.row";
inline constexpr const char* replaces_header = "edgelog.replaces";
inline constexpr const char* correction_header = "edgelog.correction";  // so that it is taken for no command
inline constexpr const char* again_header = "edgelog.again";
// On what a query without windows has computed from the result of another query's window, and corrects with that.
inline constexpr const char* relay_header = "edgelog.relay";
// The timestamp of a record with that header is a multiple of this, which spares most records the search.
inline constexpr std::int64_t relay_timestamp_step = 10;

inline constexpr std::string_view window_member = R"({"window_start_ms":)";
// No other result ends like this, because a column must not be named `retracted`.
inline constexpr std::string_view retraction_ending = R"(,"retracted":true})";
// With `early`, one of these ends each result.
inline constexpr std::string_view early_ending = R"(,"final":false})", final_ending = R"(,"final":true})";

inline bool is_retraction(std::string_view value) { return value.ends_with(retraction_ending); }

// The start of the window with which a value begins. Only its headers tell whether a query has written it.
inline std::optional<std::int64_t> window_of(std::string_view value) {
  if (!value.starts_with(window_member)) return std::nullopt;
  const auto start = number_in<std::int64_t>(value.substr(window_member.size()), INT64_MIN);
  return is_calendar_time(start) ? std::optional(start) : std::nullopt;
}

template <class Text>
struct WindowResult {
  Text query;  // its task; of a relayed result, a number that takes its place
  std::int64_t window_ms = 0;
  std::uint32_t row = 0;       // among the rows of its query, key and window; row 0 replaces all earlier ones
  std::uint32_t replaces = 0;  // how many rows those were; queries before version 0.5 do not tell
  bool retracted = false;
  bool preliminary = false;  // The window is still open, and the query will write the result again.
  bool relayed = false;
};

template <class Text = std::string_view>
std::optional<WindowResult<Text>> read_relayed_result(std::string_view value, std::string_view header) {
  const std::string_view id = take_until(header, ',');
  const auto window_ms = number_in<std::int64_t>(take_until(header, ','), -1);
  if (!to_number<std::uint64_t>(id) || window_ms < 0 || !is_calendar_time(window_ms)) return std::nullopt;
  const auto row = number_in<std::uint32_t>(take_until(header, ','));
  return WindowResult<Text>{Text(id), window_ms, row, number_in<std::uint32_t>(header), is_retraction(value),
                            false,    true};
}

// `header(name)` gives a header's value as a string or a view, which is empty if the record lacks it. Nothing for any
// record that no later one replaces.
template <class Header, class Text = std::invoke_result_t<Header, const char*>>
std::optional<WindowResult<Text>> read_result(std::string_view value, const Header& header) {
  const auto window_ms = window_of(value);
  Text query = window_ms ? header(query_header) : Text();
  if (query.empty()) {
    const Text relay = header(relay_header);
    return relay.empty() ? std::nullopt : read_relayed_result<Text>(value, relay);
  }
  return WindowResult<Text>{std::move(query),
                            *window_ms,
                            number_in<std::uint32_t>(header(row_header)),
                            number_in<std::uint32_t>(header(replaces_header)),
                            is_retraction(value),
                            value.ends_with(early_ending) && !header(early_header).empty()};
}

}  // namespace edgelog::text
