#include "ops/lake/holes.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/text/iso8601.h"
#include "ops/lake/archive_state.h"
#include "ops/model/happened.h"

namespace edgelog::ops {

std::string minute_in_utc(std::int64_t ms) { return text::format_iso8601(WallMillis{ms}).substr(0, 16) + 'Z'; }

std::string missing_sentence(const std::string& topic, std::int64_t from_ms, std::int64_t to_ms) {
  const std::string start = from_ms < 0 ? "from before" : fmt::format("between {} and", minute_in_utc(from_ms));
  return fmt::format("events of {} {} {} are missing", topic, start, minute_in_utc(to_ms));
}

void name_holes(std::span<const lake::Hole> holes, Archive::State& state) {
  constexpr std::int64_t minute_ms = 60'000;  // A period may begin at the minute that the sentence names.
  std::int64_t from_ms = INT64_MAX, to_ms = INT64_MIN;
  for (const lake::Hole& hole : holes) {
    const std::int64_t end_ms = ((hole.to_ms + device_lead_ms_max) / minute_ms + 1) * minute_ms;
    if (end_ms <= state.selection.from_ms || hole.from_ms >= state.selection.to_ms) continue;
    from_ms = std::min(from_ms, hole.from_ms);
    to_ms = std::max(to_ms, end_ms);
  }
  if (from_ms > to_ms) return;
  const std::string sentence = missing_sentence(state.topic, from_ms, to_ms);
  if (state.missing)
    state.missing->sentence = sentence + ", and " + state.missing->sentence;
  else
    state.missing = MissingPeriod{MissingPeriod::Kind::hole, from_ms, to_ms, sentence,
                                  "the log deleted them before the lake had stored them"};
}

}  // namespace edgelog::ops
