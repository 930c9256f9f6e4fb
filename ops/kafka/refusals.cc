#include "ops/kafka/refusals.h"

#include <algorithm>
#include <array>

#include "common/uplink/names.h"
#include "ops/kafka/scan.h"
#include "ops/model/building.h"
#include "ops/model/format.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

using RefusalsByCause = std::map<std::array<std::string, 3>, CoveredPeriod>;

// An event that may not have arrived has a gap already.
void add_refusal(const EventView& letter, const Object& told, RefusalsByCause& periods) {
  constexpr std::size_t causes_max = 1000;
  if (!told.has("agent") || told.text("reason") == "unresolved") return;
  std::array cause{told.text("agent"), told.text("input"), told.text("reason")};
  if (periods.size() >= causes_max && !periods.contains(cause)) cause = {"", "", "others"};
  const CoveredPeriod first{{letter.time_ms, letter.time_ms + 1},
                            Covered::lost,
                            cause[0],
                            "dead_letters",
                            "Refused, and kept as dead letters in edgelog.dead-letters: " + printable(cause[2]),
                            cause[1],
                            0};
  CoveredPeriod& period = periods.try_emplace(cause, first).first->second;
  period.span = {std::min(period.span.from_ms, letter.time_ms), std::max(period.span.to_ms, letter.time_ms + 1)};
  ++period.events;
}

}  // namespace

Status add_dead_letters(Cluster& cluster, Coverage& coverage) {
  const std::string topic(uplink::dead_letter_topic);
  if (!cluster.topic(topic)) return Ok{};
  auto ranges = ranges_since(cluster, topic, coverage.asked.from_ms);
  TRY(ranges);
  RefusalsByCause periods;
  json::Reader json;
  const Reader::Visit visit = [&](const EventView& letter) {
    const bool is_asked = letter.time_ms >= coverage.asked.from_ms && letter.time_ms < coverage.asked.to_ms;
    if (is_asked && is_key_of(coverage.site, letter.key()))
      add_refusal(letter, Object::parse(json, letter.value()), periods);
    return true;
  };
  Reader reader(cluster);
  for (Range& range : *ranges)
    while (range.size() > 0) TRY(reader.read_retrying(topic, range, visit));
  for (const auto& [cause, period] : periods) coverage.periods.push_back(period);
  std::ranges::stable_sort(coverage.periods, {}, [](const CoveredPeriod& period) { return period.span.from_ms; });
  return Ok{};
}

}  // namespace edgelog::ops
