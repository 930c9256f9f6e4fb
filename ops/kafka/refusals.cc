#include "ops/kafka/refusals.h"

#include <algorithm>
#include <array>

#include "common/uplink/names.h"
#include "ops/kafka/replay_ledger.h"
#include "ops/kafka/scan.h"
#include "ops/model/building.h"
#include "ops/model/format.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t counted_letters_max = 1'000'000;  // One wrong mapping can make billions.

using RefusalsByCause = std::map<std::array<std::string, 3>, CoveredPeriod>;

// An event that may not have arrived has a gap already.
bool add_refusal(const EventView& letter, const Object& told, RefusalsByCause& periods) {
  constexpr std::size_t causes_max = 1000;
  if (!told.has("agent") || told.text("reason") == "unresolved") return false;
  std::array cause{told.text("agent"), told.text("input"), told.text("reason")};
  if (periods.size() >= causes_max && !periods.contains(cause)) cause = {"", "", "others"};
  const CoveredPeriod first{
      {letter.time_ms, letter.time_ms + 1},
      Covered::lost,
      cause[0],
      "dead_letters",
      "Refused: " + printable(cause[2]) + ". Once the mapping is corrected, `edgelog replay` stores these dead letters",
      cause[1],
      0};
  CoveredPeriod& period = periods.try_emplace(cause, first).first->second;
  period.span = {std::min(period.span.from_ms, letter.time_ms), std::max(period.span.to_ms, letter.time_ms + 1)};
  ++period.events;
  return true;
}

}  // namespace

Status add_dead_letters(Cluster& cluster, Coverage& coverage) {
  const std::string topic(uplink::dead_letter_topic);
  if (!cluster.topic(topic)) return Ok{};
  auto ranges = TAKE(ranges_since(cluster, topic, coverage.asked.from_ms));
  ReplayLedger replays(cluster);
  if (const auto read = replays.read_on(); !read && read.error().code != Code::denied) return read.error();
  RefusalsByCause periods;
  json::Reader json;
  std::int64_t counted = 0;
  const Reader::Visit visit = [&](const EventView& letter) {
    const bool is_asked = letter.time_ms >= coverage.asked.from_ms && letter.time_ms < coverage.asked.to_ms;
    if (is_asked && is_key_of(coverage.site, letter.key()) && !replays.is_replayed(topic, letter))
      counted += static_cast<int>(add_refusal(letter, Object::parse(json, letter.value()), periods));
    return true;
  };
  Reader reader(cluster);
  for (Range& range : ranges)
    while (range.size() > 0 && counted < counted_letters_max) TRY(reader.read_retrying(topic, range, visit));
  for (const auto& [cause, period] : periods) coverage.periods.push_back(period);
  std::ranges::stable_sort(coverage.periods, {}, [](const CoveredPeriod& period) { return period.span.from_ms; });
  return Ok{};
}

}  // namespace edgelog::ops
