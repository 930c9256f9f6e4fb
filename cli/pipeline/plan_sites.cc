// Plans fleet/: the sites' labels, and their bundles. cli/fleet rolls the bundles out.
#include <fmt/format.h>

#include <algorithm>

#include "cli/fleet/order_sender.h"
#include "cli/pipeline/plan.h"
#include "common/fleet/bundle.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {
namespace {

std::string label_lines(const fleet::Labels& labels) {
  std::string lines;
  for (const auto& [name, value] : labels) lines += fmt::format("{} = {}\n", name, value);
  return lines;
}

std::string bundle_lines(const fleet::Bundle& bundle) {
  std::string lines = bundle.settings + '\n' + label_lines(bundle.values);
  for (const auto& [name, content] : bundle.files) lines += content + '\n';
  return lines;
}

// Rows without labels for the sites that have some, but no row.
std::vector<cli::PlannedSite> dropped_sites(const Folder& folder, const cli::SiteLog& log) {
  std::set<std::string_view> listed;
  for (const cli::PlannedSite& site : folder.sites) listed.insert(site.row.agent);
  std::vector<cli::PlannedSite> dropped;
  for (const auto& [agent, known] : log.sites())
    if (!known.labels.empty() && !listed.contains(agent)) dropped.push_back({{"", agent, "", {}}, nullptr, ""});
  return dropped;
}

Change removal_of_labels(const std::vector<cli::PlannedSite>& dropped) {
  std::vector<std::string> agents;
  agents.reserve(dropped.size());
  for (const cli::PlannedSite& site : dropped) agents.push_back(site.row.agent);
  return {.mark = '-',
          .text = "labels of " + some_of(agents),
          .loss = fmt::format(
              "leaves {} that sites.csv lacks without the labels that decide who sees a site and gets its alerts",
              plural(std::ssize(agents), "site"))};
}

void plan_changed_labels(const Planning& planning, const cli::SiteLog& log, Plan& plan) {
  std::vector<std::string> agents, details;
  bool removes = false;
  for (const cli::PlannedSite& site : planning.folder.sites) {
    const fleet::Labels& present = log.site(site.row.agent).labels;
    if (present == site.row.labels) continue;
    agents.push_back(site.row.agent);
    const auto is_dropped = [&site](const auto& label) { return !site.row.labels.contains(label.first); };
    removes = removes || std::ranges::any_of(present, is_dropped);
    if (agents.size() > 8) continue;
    for (const std::string& line : changed_lines(label_lines(present), label_lines(site.row.labels)))
      details.push_back(fmt::format("{} ({})", line, site.row.agent));
  }
  if (agents.empty()) return;
  plan.changes.push_back({.text = "labels of " + some_of(agents),
                          .loss = removes ? "removes labels, which decide who sees a site and gets its alerts" : "",
                          .details = std::move(details)});
}

// Returns the folder's sites and the dropped ones. A folder that has never listed sites leaves all labels alone.
std::vector<cli::PlannedSite> plan_labels(const Planning& planning, const pipeline::Definition& before,
                                          const cli::SiteLog& log, Plan& plan) {
  const std::size_t known = plan.changes.size();
  std::vector<cli::PlannedSite> rows;
  if (!planning.folder.sites.empty() || before.memory.stated.contains(stated_sites))
    rows = dropped_sites(planning.folder, log);
  if (!rows.empty()) plan.changes.push_back(removal_of_labels(rows));
  plan_changed_labels(planning, log, plan);
  rows.insert(rows.end(), planning.folder.sites.begin(), planning.folder.sites.end());
  if (plan.changes.size() > known)
    plan.changes.back().make = [&planning, rows]() -> Status {
      TRY(ensure_table(planning.installation.cluster, std::string(fleet::sites_topic)));
      return planning.hooks.set_labels(rows);
    };
  return rows;
}

// `sites.csv` answers for the sites without a row too, from the first version that has that file.
void list_left_bundles(const Folder& folder, const pipeline::Definition& before, const cli::SiteLog& log, Plan& plan) {
  const auto& memory = before.memory;
  if (folder.sites.empty() && !memory.stated.contains(stated_sites) && !memory.left.contains(stated_sites)) return;
  std::set<std::string_view> with_bundle;
  for (const cli::PlannedSite& site : folder.sites)
    if (site.bundle) with_bundle.insert(site.row.agent);
  std::vector<std::string> agents;
  for (const auto& [agent, known] : log.sites())
    if (known.order && !with_bundle.contains(agent)) agents.push_back(agent);
  if (agents.empty()) return;
  if (folder.sites.empty()) plan.definition.memory.left.emplace(stated_sites);
  plan.changes.push_back(
      {'=', fmt::format("the last bundle stays at {}, but sites.csv names none; an empty bundle.toml returns a site to "
                        "its own settings, and `edgelog agent forget` removes a closed one",
                        some_of(agents))});
}

// An offline site whose order waits for it is no drift.
bool has_bundle(const cli::SiteLog& log, const cli::PlannedSite& site) {
  const cli::KnownSite& known = log.site(site.row.agent);
  if (!cli::has_open_order(known))
    return known.record && known.record->report.running.digest == site.digest &&
           known.record->report.last.state == fleet::OrderState::applied;
  return known.order->digest == site.digest && !log.is_online(site.row.agent);
}

Status plan_bundles(const Planning& planning, const cli::SiteLog& log, Plan& plan) {
  std::map<std::string, std::vector<std::string>> lacking, skipped;  // by bundle, and by reason
  std::map<std::string, const cli::PlannedSite*> examples;
  for (const cli::PlannedSite& site : planning.folder.sites) {
    if (!site.bundle || has_bundle(log, site)) continue;
    lacking[site.row.bundle].push_back(site.row.agent);
    examples.emplace(site.row.bundle, &site);
    if (const std::string obstacle = log.obstacle(site.row.agent); !obstacle.empty())
      skipped[obstacle].push_back(site.row.agent);
    else if (log.is_online(site.row.agent) && !cli::has_open_order(log.site(site.row.agent)))
      plan.sites_to_check.push_back(site);
  }
  if (lacking.empty()) return Ok{};
  const auto ordered = TAKE(read_ordered_bundles(planning.installation));
  for (const auto& [name, site] : examples) {
    Change& change = plan.changes.emplace_back();
    change.text = fmt::format("bundle {} at {}", name, some_of(lacking[name]));
    change.stage = Stage::bundles;
    if (const auto old = ordered.find(site->row.agent); old != ordered.end())
      change.details = changed_lines(bundle_lines(old->second), bundle_lines(*site->bundle));
  }
  for (const auto& [reason, agents] : skipped)
    plan.notes.push_back(fmt::format("{} can get no bundle: {}.", some_of(agents), reason));
  return Ok{};
}

}  // namespace

Result<std::vector<Building>> plan_sites(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  Cluster& cluster = planning.installation.cluster;
  cli::SiteLog log(cluster);
  if (cluster.topic(fleet::sites_topic)) {
    TRY(log.read_on());
    TRY(log.refresh_online());
  }
  const std::vector<cli::PlannedSite> rows = plan_labels(planning, before, log, plan);
  list_left_bundles(planning.folder, before, log, plan);
  TRY(plan_bundles(planning, log, plan));
  SiteRegister sites = log.snapshot().site_register ? *log.snapshot().site_register : SiteRegister{};
  const auto label = [&sites](const std::string& agent, const fleet::Labels& labels) {
    if (!sites.present(agent)) sites.assign(agent, agent, 0);
    sites.set_labels(agent, std::make_shared<const fleet::Labels>(labels));
  };
  for (const auto& [agent, known] : log.sites())
    if (!known.labels.empty()) label(agent, known.labels);  // Workers also count an agent that has never reported.
  for (const cli::PlannedSite& site : rows) label(site.row.agent, site.row.labels);
  return sites.buildings();
}

}  // namespace edgelog::ops::applying
