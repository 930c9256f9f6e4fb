#include "ops/model/scope.h"

#include <fmt/core.h>

#include "common/text/wildcard.h"
#include "common/uplink/imported.h"
#include "common/uplink/names.h"
#include "ops/model/alerts.h"

namespace edgelog::ops {
namespace {

void add_buildings(View& view, const Snapshot& all, const Scope& scope) {
  const Sight sight(scope);
  for (const Building& building : all.buildings) {
    Building own{building.name, {}, building.labels};
    bool hides_one = false;
    for (const Assignment& one : building.agents) {
      const bool seen = sight.sees(building, one);
      hides_one = hides_one || (!seen && !one.ended);
      if (!seen) continue;
      own.agents.push_back(one);
      // It may have moved, so its earlier losses may be those of a site that has no name here.
      if (one.rebuilt) own.agents.back().other_sites.emplace_back();
      view.senders[sender_named(one.agent)][building.name] = true;
    }
    if (own.agents.empty()) continue;
    view.snapshot.buildings.push_back(std::move(own));
    if (hides_one)
      view.snapshot.unreadable.push_back(
          fmt::format("the devices of {} are hidden, because this login may not see all of its agents", building.name));
    else
      view.whole_sites.insert(building.name);
  }
}

// An import counts like a former agent of its site, so a scope that names only agents does not show it.
void add_imports(View& view, const Snapshot& all, const Scope& scope) {
  if (!all.site_register) return;
  const Sight sight(scope);
  std::set<std::string_view> in_own_topics;
  for (const auto& [id, import] : all.site_register->imports())
    if (scope.has_topic(import->topic)) in_own_topics.insert(import->site);
  for (const std::string& site : all.site_register->imported_sites()) {
    const Building unserved{site, {}};
    const Building* const building = find_named(all.buildings, site);
    if (!sight.sees(building ? *building : unserved, {.agent = "", .site = site, .ended = true})) continue;
    view.senders[sender_of(uplink::import_producer_id(site, 0))][site] = true;
    if (building && building->agents.empty() && in_own_topics.contains(site))
      view.snapshot.buildings.push_back(*building);
  }
  std::ranges::sort(view.snapshot.buildings, {}, &Building::name);
}

// A producer id has only 30 bits of its agent's name. Where an agent outside the view shares them and the site, the
// events of both are hidden.
void hide_other_senders(View& view, const Snapshot& all) {
  const auto hide = [&view](const std::string& agent, const std::string& site) {
    const auto sender = view.senders.find(sender_named(agent));
    if (sender == view.senders.end()) return;
    const Building* own = find_named(view.snapshot.buildings, site);
    if (own && std::ranges::count(own->agents, agent, &Assignment::agent) > 0) return;
    if (std::exchange(sender->second[site], false))
      view.snapshot.unreadable.push_back(
          fmt::format("the events of an agent at {} cannot be told from another's; enrol it under another name", site));
  };
  for (const Building& building : all.buildings)
    for (const Assignment& one : building.agents) hide(one.agent, building.name);
  for (const Agent& agent : all.agents)
    if (agent.misplaced()) hide(agent.name, agent.reported_site());
}

void add_agents(View& view, const Snapshot& all) {
  Snapshot& own = view.snapshot;
  std::map<std::string_view, std::int64_t> moved_in_ms;
  for (const Building& building : own.buildings)
    for (const Assignment& one : building.agents)
      if (!one.ended) moved_in_ms[one.agent] = one.other_sites.empty() ? INT64_MIN : one.since_ms;
  for (const auto& [name, since_ms] : moved_in_ms) {
    const Agent* agent = find_named(all.agents, name);
    if (!agent) continue;
    Agent& copy = own.agents.emplace_back(*agent);
    if (copy.misplaced()) copy.health = nullptr;  // It tells of another building.
    // These figures are counted again from what is in the view.
    copy.alarms = copy.silent_devices = copy.low_batteries = copy.lost = copy.gaps = copy.dead_letters = 0;
    copy.devices = copy.muted_until_ms = unknown;
    copy.devices_silent = false;
    copy.dangers.clear();
  }
  for (const Loss& loss : all.losses) {
    if (!loss.of_agent() || !find_named(own.agents, loss.name)) continue;
    if (loss.first_ms >= moved_in_ms.at(loss.name))
      own.losses.push_back(loss);
    else if (loss.at_site.records > 0 && loss.at_site.first_ms >= moved_in_ms.at(loss.name))
      own.losses.push_back({static_cast<const LossCause&>(loss), loss.at_site});
  }
}

// A notice from before a move was confirmed has the labels of the building that its agent has left.
std::shared_ptr<const Notice> with_labels_of(const Building& building, const std::shared_ptr<const Notice>& notice) {
  if (building.labels ? *building.labels == notice->labels : notice->labels.empty()) return notice;
  auto copy = std::make_shared<Notice>(*notice);
  copy->labels = building.labels ? *building.labels : fleet::Labels{};
  return copy;
}

// The fault about an agent's losses follows the agent to its next site.
bool is_loss_of_former_site(const Notice& fault, const Snapshot& own) {
  if (fault.kind != "lost_events" && fault.kind != "dead_letters" && fault.kind != "unheard") return false;
  const auto came_later = [&](const Assignment& one) {
    return one.agent == fault.subject && !one.other_sites.empty() && one.since_ms > fault.since_ms;
  };
  const auto goes_on = [&](const Loss& loss) {
    return loss.name == fault.subject && loss.explanation() + '/' + loss.subject == fault.cause;
  };
  return std::ranges::any_of(find_named(own.buildings, fault.site)->agents, came_later) &&
         std::ranges::none_of(own.losses, goes_on);
}

// An alarm that no agent sent, such as a query's, belongs to its site alone. A fault belongs to the agent that is its
// subject, unless it concerns the devices of a site.
Notices own_notices(const Notices& all, const View& view) {
  const auto is_own = [&](const Notice& notice) {
    if (!find_named(view.snapshot.buildings, notice.site)) return false;
    if (notice.is_alarm()) return notice.alarm.sender <= 0 || view.has(notice.site, notice.alarm.sender);
    if (notice.kind == "site_silent" || notice.kind == "hub" || notice.kind == "devices" || notice.kind == muted_kind ||
        notice.kind == unusable_kind || notice.kind == "stuck" || notice.kind.starts_with("rule"))
      return view.whole_sites.contains(notice.site);
    return view.has(notice.site, sender_named(notice.subject)) && !is_loss_of_former_site(notice, view.snapshot);
  };
  Notices own;
  for (const auto& notice : all)
    if (is_own(*notice)) own.push_back(with_labels_of(*find_named(view.snapshot.buildings, notice->site), notice));
  return own;
}

}  // namespace

bool matches_pattern(std::string_view pattern, std::string_view name) { return text::matches_wildcards(pattern, name); }

bool Scope::has_topic(std::string_view topic) const {
  return uplink::valid_event_topic(topic) &&
         std::ranges::any_of(topics, [&](const std::string& one) { return matches_pattern(one, topic); });
}

Sight::Matcher::Matcher(const Scope::Words& words) : names(words) {
  for (const std::string& word : words) {
    if (word.find('=') != std::string::npos)
      labels.push_back(word);
    else if (word.find('*') != std::string::npos)
      patterns.push_back(word);
  }
}

// A site that calls itself "region=north" does not have that label.
bool Sight::Matcher::has_name(std::string_view name) const {
  return (names.contains(name) && name.find('=') == std::string_view::npos) ||
         std::ranges::any_of(patterns, [&](std::string_view one) { return matches_pattern(one, name); });
}

bool Sight::Matcher::has_labels(const std::shared_ptr<const fleet::Labels>& its_labels) const {
  return std::ranges::any_of(labels, [&](std::string_view one) { return has_label(its_labels.get(), one); });
}

bool Sight::sees(const Building& building, const Assignment& agent) const {
  if (sites_.has_name(building.name) || sites_.has_labels(building.labels)) return true;
  if (!agent.apart && agents_.has_labels(building.labels)) return true;
  if (agent.apart && agents_.has_labels(agent.labels)) return true;
  return !agent.ended && (agents_.has_labels(agent.labels) || names_agent(agent));
}

// Agents are often named after their first building. Such a word means the building, and does not follow the box.
bool Sight::names_agent(const Assignment& agent) const {
  const auto names_it = [&](std::string_view word) {
    const auto matches = [word](const std::string& name) { return matches_pattern(word, name); };
    return matches(agent.agent) && !(sites_.names.contains(word) && std::ranges::any_of(agent.other_sites, matches));
  };
  return (agents_.names.contains(agent.agent) && names_it(agent.agent)) ||
         std::ranges::any_of(agents_.patterns, names_it);
}

bool View::has(std::string_view site, std::int64_t sender) const {
  const auto sites = senders.find(sender);
  if (sites == senders.end()) return false;
  const auto found = sites->second.find(site);
  return found != sites->second.end() && found->second;
}

// Of "campus" and "campus/b", the longer name comes later.
bool View::has_event(std::string_view key, ProducerId producer) const {
  const auto sites = senders.find(sender_of(producer));
  if (sites == senders.end()) return false;
  bool shown = false;
  for (const auto& [site, in_view] : sites->second)
    if (is_key_of(site, key)) shown = in_view;
  return shown;
}

View view_of(const Snapshot& all, const Scope& scope) {
  View view;
  Snapshot& own = view.snapshot;
  own.at_ms = all.at_ms;
  if (!all.log_error.empty()) own.log_error = "an administrator can see why";
  if (!all.unreadable.empty()) own.unreadable = {"an administrator can see why"};
  if (all.site_register && all.site_register->is_lost())
    own.unreadable.emplace_back("the server has lost its record of the sites; tell your operator");
  own.watch.written_ms = all.watch.written_ms;
  own.watch.destinations = all.watch.destinations;
  own.watch.paused = all.watch.paused;
  own.watch.has_left = all.watch.has_left;

  add_buildings(view, all, scope);
  hide_other_senders(view, all);
  add_imports(view, all, scope);
  add_agents(view, all);
  for (const SiteDevices& site : all.sites)
    if (view.whole_sites.contains(site.name)) own.sites.push_back(site);
  for (const Mute& mute : all.mutes)
    if (view.whole_sites.contains(mute.site)) own.mutes.push_back(mute);
  std::ranges::copy_if(all.watch.rule_faults, std::back_inserter(own.watch.rule_faults),
                       [&](const RuleFault& fault) { return view.whole_sites.contains(fault.site); });
  own.alarms = own_notices(all.alarms, view);
  own.notices = own_notices(all.notices, view);
  attribute_losses(own);
  attribute_sites(own);
  // A topic's size, rate and offsets count the events of all sites.
  for (const Topic& topic : all.topics)
    if (scope.has_topic(topic.name))
      own.topics.push_back({.name = topic.name, .cleanup = topic.cleanup, .retention_ms = topic.retention_ms});
  for (const std::string& topic : all.command_topics)
    if (scope.has_topic(topic)) own.command_topics.insert(topic);
  own.alerts = alerts_of(own);
  return view;
}

}  // namespace edgelog::ops
