// Keeps `edgelog topic delete` from losing the record of which agent serves which site, and rebuilds one that was lost
// by other means.
#include <fmt/core.h>

#include <set>

#include "cli/commands/commands.h"
#include "cli/commands/consent.h"
#include "cli/commands/site_change.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::cli {
namespace {

Result<std::set<std::string>> keys_of_watcher(Cluster& cluster) {
  std::set<std::string> keys;
  const Status read = Follower(cluster, watch_topic).read_on([&keys](const EventView& record) {
    keys.erase(std::string(record.key()));
    if (record.record.value && !SiteRegister::has_key(record.key())) keys.emplace(record.key());
    return true;
  });
  if (!read) return read.error();
  return keys;
}

// The sites that no agent reports, as far as alarms and faults remember them.
std::set<std::string> unserved_sites(const std::vector<Building>& buildings, const Snapshot& before) {
  std::set<std::string> unserved;
  for (const Notices* notices : {&before.alarms, &before.notices})
    for (const auto& notice : *notices) {
      const bool is_doubtful = notice->alarm.stranger || notice->ended_by == "site";
      if (!is_doubtful && !notice->site.empty() && !find_named(buildings, notice->site)) unserved.insert(notice->site);
    }
  return unserved;
}

Consequences consequences_of_rebuild(const std::vector<Building>& buildings, const std::set<std::string>& unserved) {
  std::vector<std::string> shared;
  for (const Building& building : buildings)
    if (const auto agents = building.agent_names(false); agents.size() > 1)
      shared.push_back(fmt::format("{}: {}", building.name, joined(agents)));
  Consequences consequences;
  consequences.warn(
      "This confirms each agent for the site that it reports, and shows its events to that site's viewers. If an agent "
      "reports a wrong site, give it the right one first with `edgelog agent move`.");
  if (!shared.empty()) consequences.tell("Several agents report each of these sites:");
  consequences.list(shared);
  if (!unserved.empty())
    consequences.tell("No agent reports these sites, so they are listed as closed, and only administrators see them:");
  consequences.list(std::vector<std::string>(unserved.begin(), unserved.end()));
  return consequences;
}

}  // namespace

// Deleting this topic is the way to end the alert about a watcher that has been retired.
Status clear_watch_topic(Call& call) {
  constexpr const char* what_stays = "The topic stays, because it also records which agent serves which site";
  const auto watchers = read_group(call.cluster(), watch_group);
  if (watchers && !watchers->members.empty())
    return Error{Code::locked, "`edgelog watch` is running and writes this topic; stop it first"};
  const auto keys = TAKE(keys_of_watcher(call.cluster()));
  const std::string records = plural(std::ssize(keys), "record") + " of `edgelog watch` from " + watch_topic;
  Consequences consequences;
  consequences.warn(fmt::format("This removes {}. {}.", records, what_stays));
  const auto agreed = consequences.agreed(call, watch_topic);
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  TableWriter writer(call.cluster(), watch_topic);
  for (const std::string& key : keys) writer.put(key, std::nullopt);
  TRY(writer.flush());
  return call.done(fmt::format("Removed {}. {}", records, what_stays));
}

Status site_rebuild(Call& call) {
  const auto before = TAKE(call.survey({.fleet = true, .history = true, .losses = false}));
  auto change = TAKE(SiteChange::begin(call, before));
  if (!change.sites().is_lost())
    return Error{Code::exists, "the record of the agents' sites is not lost; `edgelog agent move` changes it"};
  change.sites().rebuild(before.agents, before.at_ms);
  const std::vector<Building> served = change.sites().buildings();
  const std::set<std::string> unserved = unserved_sites(served, before);
  for (const std::string& site : unserved) change.sites().keep_listed(site);
  change.tell_effects();
  const auto agreed = consequences_of_rebuild(served, unserved).agreed(call, "rebuild");
  if (!agreed || !*agreed) return agreed ? Status(Ok{}) : agreed.error();
  TRY(change.store("edgelog site rebuild"));
  const std::int64_t sites = std::ssize(change.sites().buildings());
  return call.done(
      fmt::format("Recorded {}. The events of former agents stay hidden from viewers", plural(sites, "site")),
      {{"sites", sites}});
}

}  // namespace edgelog::ops::cli
