// The parts of the API that describe buildings.
#include "console/mutes.h"
#include "console/routes.h"
#include "ops/model/alerts.h"
#include "ops/model/site_summary.h"

namespace edgelog::ops::console {

Status write_site(Document& out, Visit& visit) {
  const Snapshot& snapshot = visit.snapshot;
  const auto site = TAKE(summarize_site(snapshot, visit.name));
  visit.entry.site = site.name;
  describe(out, site);
  out.put("watched", snapshot.watch.written_ms >= 0 && !snapshot.watch.misses_alarms(snapshot.at_ms));
  out.put_rows("serving", site.agents, [&](const Agent* agent) { describe(out, *agent); });
  const auto mutes = std::ranges::equal_range(snapshot.mutes, site.name, {}, &Mute::site);
  put_mutes(out, {mutes.begin(), mutes.end()});
  std::vector<Finding> findings = findings_of(snapshot);
  std::erase_if(findings, [&](const Finding& finding) { return finding.site != site.name; });
  out.put_rows("faults", alerts_of(findings, 3), [&](const Alert& alert) { describe(out, alert); });
  return Ok{};
}

}  // namespace edgelog::ops::console
