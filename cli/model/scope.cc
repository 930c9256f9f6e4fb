#include "cli/model/scope.h"

#include <fmt/core.h>

#include <map>

#include "cli/model/alerts.h"
#include "common/uplink/names.h"

namespace edgelog::cli {
namespace {

// A scope may name thousands of sites one by one, so only its patterns and labels are tried in turn.
class SiteTest {
 public:
  explicit SiteTest(const Scope& scope) : names_(scope.sites) {
    for (const std::string& word : scope.sites) {
      if (word.find('=') != std::string::npos)
        labels_.push_back(word);
      else if (word.find('*') != std::string::npos)
        patterns_.push_back(word);
    }
  }

  bool passes(const Agent& agent) const {
    return names_.contains(agent.name) ||
           std::ranges::any_of(labels_, [&](std::string_view one) { return agent.has_label(one); }) ||
           std::ranges::any_of(patterns_, [&](std::string_view one) { return matches_pattern(one, agent.name); });
  }

 private:
  const Scope::Words& names_;
  std::vector<std::string_view> labels_, patterns_;
};

std::int64_t sender_named(const std::string& agent) { return sender_of(uplink::make_producer_id(agent, 0)); }

// A producer id has only 30 bits of its agent's name. Where an agent outside the scope shares them, both are hidden.
void add_senders(View& view, const std::vector<const Agent*>& others) {
  std::set<std::int64_t> foreign;
  for (const Agent* other : others) foreign.insert(sender_named(other->name));
  for (const Agent& agent : view.snapshot.agents) {
    if (const std::int64_t sender = sender_named(agent.name); !foreign.contains(sender))
      view.senders.insert(sender);
    else
      view.snapshot.unreadable.push_back(fmt::format(
          "the events of {} cannot be told from those of another site; enrol it under another name", agent.name));
  }
}

// Devices, faults and mutes are filed under the name of a site, which each agent chooses. So a name is the viewer's
// only if every agent that uses it is in the scope.
Scope::Words own_site_names(Snapshot& own, const std::vector<const Agent*>& others) {
  Scope::Words names;
  for (const Agent& agent : own.agents) names.insert(agent.site());
  for (const Agent* other : others)
    if (names.erase(other->site()) > 0)
      own.unreadable.push_back(
          fmt::format("the devices of {} are hidden, because another agent uses its name", other->site()));
  return names;
}

// An alarm belongs to the agent that sent it, so a query's belongs to none. A fault belongs to the agent that is its
// subject, unless it concerns the devices of a site.
bool is_own_notice(const Notice& notice, const View& view, const Scope::Words& sites) {
  if (notice.is_alarm()) return view.senders.contains(notice.alarm.sender);
  if (notice.kind == "site_silent" || notice.kind == "devices") return sites.contains(notice.site);
  return !notice.site.empty() && find_named(view.snapshot.agents, notice.subject);
}

// An agent may have used the name of another site, whose labels its notices then have.
Notices own_notices(const Notices& all, const View& view, const Scope::Words& sites) {
  Notices own;
  for (const auto& notice : all) {
    if (!is_own_notice(*notice, view, sites)) continue;
    own.push_back(notice);
    if (sites.contains(notice->site)) continue;
    Notice elsewhere = *notice;
    elsewhere.site.clear();
    elsewhere.labels.clear();
    own.back() = std::make_shared<const Notice>(std::move(elsewhere));
  }
  return own;
}

void add_site_records(View& view, const Snapshot& all, const Scope::Words& sites) {
  Snapshot& own = view.snapshot;
  for (const SiteDevices& site : all.sites)
    if (sites.contains(site.name)) own.sites.push_back(site);
  for (const Mute& mute : all.mutes)
    if (sites.contains(mute.site)) own.mutes.push_back(mute);
  own.alarms = own_notices(all.alarms, view, sites);
  own.notices = own_notices(all.notices, view, sites);
  // These figures of an agent go by its site's name, so they are counted again.
  for (Agent& agent : own.agents) {
    agent.alarms = agent.silent_devices = agent.low_batteries = 0;
    agent.devices = agent.muted_until_ms = unknown;
    agent.devices_silent = false;
  }
  attribute_sites(own);
}

}  // namespace

bool matches_pattern(std::string_view pattern, std::string_view name) {
  const std::size_t first = pattern.find('*'), last = pattern.rfind('*');
  if (first == std::string_view::npos) return pattern == name;
  const std::string_view head = pattern.substr(0, first), tail = pattern.substr(last + 1);
  if (name.size() < head.size() + tail.size() || !name.starts_with(head) || !name.ends_with(tail)) return false;
  name = name.substr(head.size(), name.size() - head.size() - tail.size());
  for (std::size_t star = first; star < last;) {
    const std::size_t next = pattern.find('*', star + 1);
    const std::string_view piece = pattern.substr(star + 1, next - star - 1);
    const std::size_t found = name.find(piece);
    if (found == std::string_view::npos) return false;
    name.remove_prefix(found + piece.size());
    star = next;
  }
  return true;
}

bool Scope::has_topic(std::string_view topic) const {
  return uplink::valid_event_topic(topic) &&
         std::ranges::any_of(topics, [&](const std::string& one) { return matches_pattern(one, topic); });
}

View view_of(const Snapshot& all, const Scope& scope) {
  View view;
  Snapshot& own = view.snapshot;
  own.at_ms = all.at_ms;
  if (!all.log_error.empty()) own.log_error = "an administrator can see why";
  if (!all.unreadable.empty()) own.unreadable = {"an administrator can see why"};
  own.watch.written_ms = all.watch.written_ms;
  own.watch.destinations = all.watch.destinations;

  const SiteTest test(scope);
  std::vector<const Agent*> others;
  for (const Agent& agent : all.agents) test.passes(agent) ? own.agents.push_back(agent) : others.push_back(&agent);
  add_senders(view, others);
  add_site_records(view, all, own_site_names(own, others));
  for (const Loss& loss : all.losses)
    if (loss.of_agent() && find_named(own.agents, loss.name)) own.losses.push_back(loss);
  // A topic's size, rate and offsets count the events of all sites.
  for (const Topic& topic : all.topics)
    if (scope.has_topic(topic.name))
      own.topics.push_back({.name = topic.name, .cleanup = topic.cleanup, .retention_ms = topic.retention_ms});
  own.alerts = alerts_of(own);
  return view;
}

}  // namespace edgelog::cli
