#include "lake/reader/holes.h"

#include <fmt/format.h>

#include <algorithm>

#include "lake/reader/archive_state.h"
#include "ops/model/happened.h"

namespace edgelog::ops {
namespace {

using Cause = lake::Hole::Cause;

// In the order of time. Those that overlap become one, and the last takes in all that are too many.
std::vector<lake::Hole> join_holes(std::vector<lake::Hole> holes) {
  constexpr std::size_t named_max = 100;
  std::ranges::sort(holes, {}, &lake::Hole::from_ms);
  std::vector<lake::Hole> joined;
  for (const lake::Hole& hole : holes)
    if (joined.empty() || (hole.from_ms > joined.back().to_ms && joined.size() < named_max))
      joined.push_back(hole);
    else
      joined.back().to_ms = std::max(joined.back().to_ms, hole.to_ms);
  return joined;
}

std::string causes_in_words(const std::vector<lake::Hole>& holes) {
  const auto has = [&holes](Cause cause) { return std::ranges::count(holes, cause, &lake::Hole::cause) > 0; };
  std::vector<std::string_view> causes;
  if (has(Cause::unread)) causes.emplace_back("the log deleted them before the lake had stored them");
  if (has(Cause::repair)) causes.emplace_back("the lake lost files, and a repair gave up their rows");
  if (has(Cause::blind_repair)) causes.emplace_back("the lake was repaired without its metadata");
  if (has(Cause::unrecorded))
    causes.emplace_back(
        "before union read was turned on, the lake fell behind the log's retention, or went on with a recreated topic "
        "and kept the deleted topic's events");
  if (has(Cause::lost_table) || has(Cause::lost_part_of_table))
    causes.emplace_back("the table that had them was lost or left behind, and no lake has a copy");
  return fmt::format("{}", fmt::join(causes, ", or "));
}

}  // namespace

void name_holes(std::vector<lake::Hole> holes, Archive::State& state) {
  for (lake::Hole& hole : holes) {
    if (hole.cause == Cause::unread)
      state.unstored.push_back({MissingPeriod::Kind::hole, hole.from_ms, hole.to_ms, "", causes_in_words({hole})});
    hole.to_ms = next_minute_ms(hole.to_ms + device_lead_ms_max);
  }
  std::erase_if(holes, [&state](const lake::Hole& hole) {
    return hole.to_ms <= state.selection.from_ms || hole.from_ms >= state.selection.to_ms;
  });
  if (holes.empty()) return;
  const bool is_known = std::ranges::any_of(holes, &lake::Hole::is_certain);
  if (is_known) std::erase_if(holes, [](const lake::Hole& hole) { return !hole.is_certain(); });
  const auto kind = is_known ? MissingPeriod::Kind::hole : MissingPeriod::Kind::possible;
  for (const lake::Hole& hole : join_holes(holes))
    add_missing(state.missing,
                {kind, hole.from_ms, hole.to_ms, missing_sentence(state.topic, hole.from_ms, hole.to_ms, is_known),
                 causes_in_words(holes)});
}

}  // namespace edgelog::ops
