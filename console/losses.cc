// The part of the API that says whether a site's events are all there.
#include <fmt/core.h>

#include "console/routes.h"
#include "ops/kafka/coverage.h"
#include "ops/kafka/refusals.h"
#include "ops/model/silences.h"

namespace edgelog::ops::console {
namespace {

void hide_other_agents(const Building& site, Coverage& coverage) {
  std::erase_if(coverage.periods, [&site](const CoveredPeriod& period) {
    return period.reason == "dead_letters" && std::ranges::count(site.agents, period.agent, &Assignment::agent) == 0;
  });
}

}  // namespace

// A viewer's snapshot has only the agents that it may see, and the answer tells only of those.
Status write_coverage(Document& out, Visit& visit) {
  constexpr std::int64_t time_max_ms = 9'000'000'000'000;
  const Building* const site = find_named(visit.snapshot.buildings, visit.name);
  if (!site) return Error{Code::not_found, fmt::format("\"{}\" is not among the sites.", visit.name)};
  visit.entry.site = site->name;
  TimeSpan asked{0, visit.snapshot.at_ms};
  TRY(read_parameter(visit.request, "to_ms", asked.to_ms, time_max_ms));
  asked.from_ms = std::max<std::int64_t>(0, asked.to_ms - 30 * 86'400'000LL);
  TRY(read_parameter(visit.request, "from_ms", asked.from_ms, time_max_ms));
  if (asked.from_ms >= asked.to_ms) return Error{Code::invalid, "from_ms must be before to_ms."};
  return visit.with_fleet_topics([&](Cluster& cluster) -> Status {
    const auto coverage = TAKE(read_coverage(cluster, *site, asked));
    Coverage all = with_silences(coverage, visit.snapshot.notices);
    TRY(add_dead_letters(cluster, all));
    if (visit.is_viewer()) hide_other_agents(*site, all);
    describe(out, all);
    return Ok{};
  });
}

}  // namespace edgelog::ops::console
