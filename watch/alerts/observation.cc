// What `edgelog watch` takes from a snapshot: which findings are mere consequences, and what cannot be known.
#include <fmt/core.h>

#include <set>

#include "common/uplink/names.h"
#include "ops/model/format.h"
#include "watch/alerts/ledger.h"

namespace edgelog::ops::watch {
namespace {

bool is_among(std::string_view kind, std::initializer_list<std::string_view> kinds) {
  return std::ranges::find(kinds, kind) != kinds.end();
}

// A site tells these itself, so they are unknown while it is away.
bool is_reported_by_agent(std::string_view kind) {
  return is_among(kind, {"log_full", "blocked", "catching_up", "throttled", "clock", "in_memory", "receiver", "unwell",
                         "order", "upgrade", "unheard", "mapping_advice"});
}

bool is_about_sites(std::string_view kind) {
  return is_reported_by_agent(kind) ||
         is_among(kind, {"offline", "silent", "gateway", "twin", "site_silent", "hub", "rule"});
}

// The gateways through which several agents were connected and none is heard any more, with their number.
std::map<std::string, std::int64_t> failed_gateways(const std::vector<Agent>& agents) {
  std::map<std::string, std::int64_t> silent;
  std::set<std::string_view> working;
  for (const Agent& agent : agents) {
    if (agent.state == AgentState::silent) ++silent[agent.report->gateway];
    if (agent.connected()) working.insert(agent.report->gateway);
  }
  std::erase_if(silent, [&](const auto& pair) { return pair.second < 2 || working.contains(pair.first); });
  return silent;
}

// A mute that is renewed has another cause, and is told again.
Finding finding_of(const Mute& mute, std::int64_t now_ms) {
  const std::string note =
      fmt::format("{} has muted {} for {}: {}", mute.by,
                  mute.of_site() ? "all alarms but duress and forced doors" : mute.alarm + " of one device",
                  duration_text((mute.until_ms - now_ms + 59'999) / 60'000 * 60'000), mute.why);
  return {std::string(muted_kind),
          mute.site,
          note,
          unknown,
          fmt::format("{} {}", mute_key(mute), mute.until_ms),
          mute.site};
}

bool any_connected(const std::vector<Agent>& agents) { return std::ranges::any_of(agents, &Agent::connected); }

bool cannot_be_known(const Snapshot& snapshot, const std::string& kind, const std::string& subject) {
  if (kind == "unreadable") return false;
  if (!snapshot.unreadable.empty()) return true;
  if (kind == "no_gateway") return gateways_of(snapshot) == Gateways::unknown && !any_connected(snapshot.agents);
  if (kind == "gateway") return gateways_of(snapshot) == Gateways::gone;
  if (is_among(kind, {"connector", "connector_warning", "query", "query_warning"}))
    return !snapshot.silent_workers.empty();
  if (is_among(kind, {"disk", "disk_full", "overdue", "group_lag", "group_overtaken", "group_expiring", "restored"}))
    return !std::ranges::all_of(snapshot.nodes, &Node::online);
  if (kind == "hub") {
    const SiteDevices* site = find_named(snapshot.sites, subject);
    return site != nullptr && site->dead_hubs > 0;
  }
  if (kind == "rule") {
    const SiteDevices* site = find_named(snapshot.sites, subject);
    return site != nullptr && site->silent_with_rule > 0 && !site->agent.empty();
  }
  if (kind == "site_silent") {
    const SiteDevices* site = find_named(snapshot.sites, subject);
    return site != nullptr && site->silent;
  }
  const Agent* agent = find_named(snapshot.agents, subject);
  if (!agent) return false;
  return kind == "offline" ? !agent->connected() : is_reported_by_agent(kind) && agent->flow.backlog < 0;
}

}  // namespace

Observation observe(const Snapshot& snapshot) {
  Observation seen{findings_of(snapshot), [&snapshot](const std::string& kind, const std::string& subject) {
                     return cannot_be_known(snapshot, kind, subject);
                   }};
  const auto gateways = failed_gateways(snapshot.agents);
  for (const auto& [name, agents] : gateways) seen.findings.push_back({"gateway", name, plural(agents, "agent")});
  for (const Mute& mute : snapshot.mutes)
    if (mute.caretaker) seen.findings.push_back(finding_of(mute, snapshot.at_ms));
  const Topic* fleet = find_named(snapshot.topics, uplink::fleet_topic);
  const bool fleet_is_old = fleet != nullptr && fleet->sum(&Partition::offline) > 0;
  const bool no_gateway = gateways_of(snapshot) == Gateways::gone;
  std::erase_if(seen.findings, [&](const Finding& finding) {
    if (finding.kind == unusable_kind) return true;  // Sensing::warnings() has one for each device.
    // An MQTT server that stops publishes the wills of all its sites.
    if (no_gateway && is_among(finding.kind, {"silent", "offline", "gateway"})) return true;
    if (fleet_is_old && is_about_sites(finding.kind)) return true;
    return finding.kind == "silent" && gateways.contains(find_named(snapshot.agents, finding.subject)->report->gateway);
  });
  // A dead link shows first as one and then as the other. That is one outage.
  for (Finding& finding : seen.findings)
    if (finding.kind == "silent")
      finding = {"offline", finding.subject, "no heartbeat", finding.since_ms, "", finding.site};
  return seen;
}

}  // namespace edgelog::ops::watch
