// edgelog site.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "ops/kafka/sites.h"
#include "ops/model/alerts.h"
#include "ops/model/site_summary.h"

namespace edgelog::ops::cli {
namespace {

std::string alarms_cell(const SiteSummary& site) {
  return count_text(site.alarms) + (site.dangers.empty() ? "" : ", danger: " + joined(site.dangers));
}

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

std::string building_labels(const Building& building) { return building.labels ? labels_text(*building.labels) : ""; }

std::string site_devices_text(const SiteSummary& site) {
  return count_text(site.devices ? site.devices->devices : unknown);
}

void print_site_agents(const SiteSummary& site, const Snapshot& snapshot) {
  constexpr std::array origins{"its name", "its first report", "the upgrade", "a command"};
  std::vector<Cells> table{{"AGENT", "STATE", "RECORDED", "BY"}};
  for (const Assignment& one : site.building->agents) {
    const Agent* agent = find_named(snapshot.agents, one.agent);
    table.push_back({one.agent,
                     one.ended ? "Left"
                     : agent   ? label(agent->state_name())
                               : "Not connected yet",
                     local_time_text(one.since_ms).substr(0, 16), origins.at(static_cast<std::size_t>(one.origin))});
  }
  print_line("");
  print_table(std::move(table));
  for (const auto* agents : {&site.agents, &site.claiming})
    for (const Agent* agent : *agents)
      if (agent->misplaced()) print_line(printable(fmt::format("{}: {}", agent->name, claim_text(*agent))));
}

}  // namespace

Status site_list(Call& call) {
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  const auto cells = [](const SiteSummary& site) -> Cells {
    return {site.name,
            label(site.state_name()),
            or_dash(joined(site.building->agent_names(false))),
            count_text(site.alarms),
            site_devices_text(site),
            or_dash(building_labels(*site.building)),
            or_dash(joined(site.dangers))};
  };
  return call.print_list(summarize_sites(snapshot), "-urgency",
                         {"SITE", "STATE", "AGENTS", "ALARMS", "DEVICES", "LABELS", "DANGER"}, cells);
}

Status site_describe(Call& call) {
  const auto snapshot = TAKE(call.survey({.fleet = true, .losses = false}));
  const auto site = summarize_site(snapshot, call.words[0]);
  if (!site)
    return Error{Code::not_found, fmt::format("there is no site \"{}\"; `edgelog site list` shows all", call.words[0])};
  const auto all_viewers = read_viewers(call.cluster());
  const auto viewers = viewers_of(*site->building, all_viewers ? *all_viewers : Viewers{});
  if (call.has("json"))
    return print_json([&](Document& out) {
      describe(out, *site);
      all_viewers ? out.put_texts("viewers", viewers) : out.put_json("viewers", "null");
    });
  print_table({{"Site", site->building->name},
               {"State", label(site->state_name())},
               {"Open alarms", alarms_cell(*site)},
               {"Devices", site_devices_text(*site)},
               {"Labels", or_dash(building_labels(*site->building))},
               {"Viewers", all_viewers ? or_dash(joined(viewers)) : "Unknown: " + all_viewers.error().what}});
  print_site_agents(*site, snapshot);
  return Ok{};
}

}  // namespace edgelog::ops::cli
