#include "ops/model/site_summary.h"

#include <fmt/core.h>

#include "ops/model/upgrades.h"

namespace edgelog::ops {
namespace {

// `buildings` are sorted by name.
std::vector<SiteSummary> summaries_of(const Snapshot& snapshot, const std::vector<const Building*>& buildings) {
  std::vector<SiteSummary> sites;
  sites.reserve(buildings.size());
  for (const Building* building : buildings)
    sites.push_back(
        {.name = building->name, .building = building, .devices = find_named(snapshot.sites, building->name)});
  for (const Agent& agent : snapshot.agents) {
    if (SiteSummary* site = find_named(sites, agent.site())) site->agents.push_back(&agent);
    if (SiteSummary* site = agent.misplaced() ? find_named(sites, agent.reported_site()) : nullptr)
      site->claiming.push_back(&agent);
  }
  for (const auto& alarm : snapshot.alarms)
    if (SiteSummary* site = find_named(sites, alarm->site)) {
      ++site->alarms;
      add_danger(site->dangers, *alarm);
    }
  return sites;
}

// What its state does not tell.
bool has_trouble(const Agent* agent) {
  return agent->twin() || agent->unwell() || agent->misplaced() || agent->clock_wrong() ||
         !agent->failed_order().empty() || !failed_upgrade(*agent).empty();
}

}  // namespace

std::string_view SiteSummary::state_name() const {
  if (agents.empty()) return building->agent_names(false).empty() ? "closed" : "invited";
  return std::ranges::max(agents, {}, &Agent::state)->state_name();
}

bool SiteSummary::mentions(const SearchText& search) const {
  const auto in_label = [&](const auto& label) { return search.is_in(label.second); };
  return search.is_in(name) || (building->labels && std::ranges::any_of(*building->labels, in_label)) ||
         std::ranges::any_of(building->agents, [&](const Assignment& one) { return search.is_in(one.agent); });
}

std::vector<SiteSummary> summarize_sites(const Snapshot& snapshot) {
  std::vector<const Building*> all;
  all.reserve(snapshot.buildings.size());
  for (const Building& building : snapshot.buildings) all.push_back(&building);
  return summaries_of(snapshot, all);
}

Result<SiteSummary> summarize_site(const Snapshot& snapshot, const std::string& name) {
  const Building* building = find_named(snapshot.buildings, name);
  for (auto next = snapshot.buildings.begin(); !building && next != snapshot.buildings.end(); ++next)
    if (std::ranges::any_of(next->agents, [&](const Assignment& one) { return one.agent == name && !one.ended; }))
      building = &*next;
  if (!building) return Error{Code::not_found, fmt::format("\"{}\" is not among the sites.", name)};
  return summaries_of(snapshot, {building}).at(0);
}

void describe(Document& out, const SiteSummary& site) {
  out.put("name", site.building->name);
  out.put("state", site.state_name());
  out.put_texts("agents", site.building->agent_names(false));
  out.put_texts("former_agents", site.building->agent_names(true));
  std::vector<std::string> claiming;
  claiming.reserve(site.claiming.size());
  for (const Agent* agent : site.claiming) claiming.push_back(agent->name);
  out.put_texts("claimed_by", claiming);
  out.put("alarms", site.alarms);
  out.put_texts("dangers", site.dangers);
  std::int64_t lost = 0, gaps = 0, away_ms = unknown, muted_until_ms = unknown;
  for (const Agent* agent : site.agents) {
    lost += agent->lost;
    gaps += agent->gaps;
    muted_until_ms = std::max(muted_until_ms, agent->muted_until_ms);
    if (!agent->connected()) away_ms = std::max({away_ms, agent->report->since_ms, agent->report->seen_ms});
  }
  out.put("troubled", !site.claiming.empty() || std::ranges::any_of(site.agents, has_trouble));
  out.put("lost", lost);
  out.put("gaps", gaps);
  out.put("away_since_ms", away_ms);
  out.put("muted_until_ms", muted_until_ms);
  out.put("devices", site.devices ? site.devices->devices : unknown);
  out.put("silent_devices", site.devices && site.devices->present ? site.devices->silent_devices : unknown);
  out.put("low_batteries", site.devices ? site.devices->low_batteries : unknown);
  out.put_object("labels", [&] {
    if (!site.building->labels) return;
    for (const auto& [name, value] : *site.building->labels) out.put(name, value);
  });
}

}  // namespace edgelog::ops
