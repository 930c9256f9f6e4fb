#include "cli/commands/site_change.h"

#include <fmt/core.h>

#include "cli/commands/commands.h"
#include "cli/commands/recorded.h"
#include "common/uplink/names.h"
#include "ops/kafka/sites.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Status check_agent_names(const std::vector<std::string>& names) {
  if (names.empty()) return Error{Code::invalid, "expected the name of an agent"};
  for (const std::string& name : names)
    if (!uplink::valid_agent_id(name))
      return Error{Code::invalid, fmt::format("expected a name of 1 to 64 of a-z 0-9 . _ -, got \"{}\"", name)};
  return Ok{};
}

Status assign_site(Call& call, const Snapshot& before, const std::string& cause) {
  const std::string site = call.text("site");
  auto change = TAKE(SiteChange::begin(call, before));
  for (const std::string& agent : call.words) change.sites().assign(agent, site, io::wall_now().value());
  change.tell_effects();
  if (change.sites().labels().size() < before.site_register->labels().size())
    tell(
        printable(fmt::format("The labels stay with the former site. Correct the agent's row in sites.csv before the "
                              "next `edgelog fleet apply`, which gives them to {}.",
                              site)));
  if (const Building* building = find_named(before.buildings, site))
    for (const std::string& other : building->agent_names(false))
      if (std::ranges::count(call.words, other) == 0)
        tell(printable(
            fmt::format("{0} also serves {1}. If it is replaced, run `edgelog agent forget {0}`.", other, site)));
  return call.has("dry-run") ? Ok{} : change.store(cause);
}

// Without --site, the new machine reports its own setting, which is its name by default.
Status explain_default_sites(Call& call, const Snapshot& before) {
  auto change = TAKE(SiteChange::begin(call, before));
  for (const std::string& agent : call.words) {
    const Assignment* present = change.sites().present(agent);
    if (present && present->site != agent) {
      tell(
          printable(fmt::format("{} serves {}. Unless the new machine has that as its setting `site`, invite it with "
                                "--site, or viewers will not see its events.",
                                agent, present->site)));
    } else if (!present && change.sites().knows(agent)) {
      tell(fmt::format("{} has served a site before. If it reports its own name as its site:", agent));
      change.sites().assign(agent, agent, io::wall_now().value());
    }
  }
  change.tell_effects();
  return Ok{};
}

Status store_label_copies(Cluster& cluster, const SiteRegister& sites) {
  if (sites.label_copies().empty()) return Ok{};
  TRY(ensure_table(cluster, watch_topic));
  TableWriter writer(cluster, watch_topic);
  for (const auto& [key, value] : sites.label_copies()) writer.put(key, value);
  return writer.flush();
}

}  // namespace

Result<SiteChange> SiteChange::begin(Call& call, const Snapshot& before) {
  if (before.site_register) return SiteChange(call, before);
  return Error{Code::io, "the record of the agents' sites cannot be read: " + joined(before.unreadable)};
}

void SiteChange::tell_effects() {
  const auto viewers = read_viewers(call_->cluster());
  effects_ = effects_between(before_->buildings, sites_.buildings(), viewers ? *viewers : Viewers{});
  if (!viewers && !effects_.empty())
    tell(printable("edgelog: warning: it is unknown which viewers this concerns: " + viewers.error().what));
  for (const SiteEffect& effect : effects_) {
    const auto is_label = [](const std::string& change) { return change.starts_with("label "); };
    // A new column in sites.csv changes thousands of sites, and nobody's sight.
    if (effect.gained.empty() && effect.lost.empty() && std::ranges::all_of(effect.changes, is_label)) continue;
    tell(printable(fmt::format("Site {}: {}", effect.site, effect.text())));
  }
}

Status SiteChange::store(const std::string& cause) {
  TRY(check_may_begin(call_->cluster(), sites_));  // A refused command must change nothing.
  TRY(store_label_copies(call_->cluster(), sites_));
  TableWriter labels(call_->cluster(), std::string(fleet::sites_topic));
  for (const auto& [agent, its_labels] : before_->site_register->labels())
    if (!sites_.labels().contains(agent)) labels.put(fleet::key_of(fleet::Kind::labels, agent), std::nullopt);
  TRY(labels.flush());
  TRY(store_sites(call_->cluster(), sites_));
  record(cause);
  return Ok{};
}

void SiteChange::record(const std::string& cause) const {
  std::vector<audit::Entry> entries;
  entries.reserve(effects_.size());
  for (const SiteEffect& effect : effects_)
    entries.push_back({.action = "change-site", .site = effect.site, .detail = cause + ": " + effect.text()});
  record_entries(call_->cluster().options(), std::move(entries));
}

Status place_invited(Call& call) {
  TRY(check_agent_names(call.words));
  const bool has_site = !call.text("site").empty();
  if (has_site) TRY(check_site_name(call.text("site")));
  TRY(call.connect());
  const auto before = TAKE(call.survey({.fleet = true, .losses = false}));
  TRY(has_site ? assign_site(call, before, "edgelog agent invite") : explain_default_sites(call, before));
  return call.has("dry-run") ? call.done("This was a dry run, so nobody is invited.") : Ok{};
}

Status agent_move(Call& call) {
  const std::string &agent = call.words[0], site = call.text("site");
  TRY(check_agent_names(call.words));
  TRY(check_site_name(site));
  const auto before = TAKE(call.survey({.fleet = true, .losses = false}));
  TRY(assign_site(call, before, "edgelog agent move"));
  const Agent* known = find_named(before.agents, agent);
  if (!known)
    tell(fmt::format("edgelog: warning: no agent {} has connected yet", agent));
  else if (known->health && known->reported_site() != site)
    tell(
        printable(fmt::format("edgelog: warning: {} still reports {}. If it is enrolled, invite it again with "
                              "--replace and --site; otherwise change its setting `site`. Rules and labels stay with "
                              "the old name, so to rename a building, set its label `name` instead",
                              agent, known->reported_site())));
  return call.done(fmt::format("{} {} {}", agent, call.has("dry-run") ? "would serve" : "serves", site));
}

}  // namespace edgelog::ops::cli
