#include "console/visit.h"

#include <fmt/core.h>

#include "common/config/quantity.h"
#include "common/fleet/declaration.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"
#include "ops/devices/own_name.h"
#include "ops/kafka/readings.h"

namespace edgelog::ops::console {
namespace {

// As the gateway reads the key, so among the sites of all viewers. One that fits several is no viewer's.
std::string_view commanded_site(const Snapshot& all, std::string_view key) {
  const std::string_view longest = fleet::site_of_command(key);
  if (find_named(all.buildings, longest)) return longest;
  std::string_view site;
  for (std::size_t slash = 0; (slash = longest.find('/', slash)) != std::string_view::npos; ++slash) {
    if (!find_named(all.buildings, key.substr(0, slash))) continue;
    if (!site.empty()) return longest;
    site = key.substr(0, slash);
  }
  return site.empty() ? longest : site;
}

bool knows_topic_of(const Cluster& cluster, const TopicPlace& place) {
  const Topic* const topic = find_named(cluster.topics(), place.topic);
  return topic != nullptr && topic->id == place.id && topic->partitions.size() == place.offsets.size();
}

}  // namespace

Status Visit::with_cluster(const std::string& topic, const std::function<Status(Cluster&)>& work) {
  const auto shows = [this](const std::string& of, ProducerId producer, std::optional<std::string_view> key) {
    return key ? view_->has_event(*key, producer) : find_named(snapshot.topics, of) && view_->has_sender(producer);
  };
  if (!is_follower(request)) return connect_showing(console.searches, shows, topic, work);
  const bool has_shared_news = woken_at != nullptr && console.arrivals.bounds_after(*woken_at);
  return connect_showing(has_shared_news ? console.woken_reads : console.follower_reads, shows, topic, work);
}

// The alarms are the viewer's already, and each gets only the one event that it points to. No agent sent a query's.
Status Visit::fetch_events(std::span<Notice> alarms) {
  const auto shows = [this](const std::string& of, ProducerId, std::optional<std::string_view>) {
    return find_named(snapshot.topics, of) != nullptr;
  };
  for (Notice& alarm : alarms) alarm.event_unreadable = alarm.is_alarm() && alarm.alarm.offset >= 0;
  Status status = connect_showing(console.alarm_reads, shows, "", [&](Cluster& log) {
    return fetch_alarm_events(log, alarms, io::boottime_now() + seconds(2));
  });
  entry.fields = "all";
  for (Notice& alarm : alarms) {
    if (!alarm.event) continue;
    topics_read.insert(alarm.topic);
    console.devices.read([&](const Registry& all) {
      alarm.device = all.names().text_for(alarm.site, *alarm.event, alarm.topic, own_name_in(*alarm.event));
    });
    Event shown = *alarm.event;
    if (is_viewer()) seal(alarm.topic).hide_place(shown);
    alarm.event = std::make_shared<const Event>(std::move(shown));
  }
  return status;
}

// An agent chooses its keys, so where the site's agents are known, only their outcomes are shown.
Status Visit::with_commands_of(const std::string& key, const std::function<Status(Cluster&)>& work) {
  const std::string_view site = commanded_site(*console.watcher.snapshot(), key);
  if (site.empty() || (is_viewer() && (!view_->whole_sites.contains(site) || snapshot.command_topics.empty())))
    return Ok{};
  const Building* const building = find_named(snapshot.buildings, site);
  const auto shows = [building](const std::string& of, ProducerId producer, std::optional<std::string_view>) {
    const auto is_sender = [producer](const Assignment& one) { return sender_named(one.agent) == sender_of(producer); };
    return !is_agent_producer_id(producer) ||
           (of == uplink::outcomes_topic && (!building || std::ranges::any_of(building->agents, is_sender)));
  };
  if (is_viewer() || !snapshot.log_error.empty()) return connect_showing(console.searches, shows, "", work);
  ClusterOptions options = console.watcher.options().cluster;
  options.shows = shows;
  return connect(console.searches, std::move(options), "", work);
}

Status Visit::with_fleet_topics(const std::function<Status(Cluster&)>& work) {
  const auto shows = [](const std::string& of, ProducerId, std::optional<std::string_view>) {
    return of == fleet::sites_topic || of == uplink::fleet_topic || of == uplink::gaps_topic ||
           of == uplink::dead_letter_topic || of == undone_topic || of == workers_topic;
  };
  return connect_showing(console.searches, shows, "", work);
}

std::vector<DeviceRule> Visit::limits_of(const DeviceRow& device) const {
  const std::string prefix = fmt::format("{}{}/", rule_prefix, device.site), key = device.key();
  std::vector<DeviceRule> limits;
  console.devices.read([&](const Registry& all) {
    const Rules::ByKey& rules = all.detectors().rules.all();
    for (auto at = rules.lower_bound(prefix); at != rules.end() && at->first.starts_with(prefix); ++at)
      if (const DeviceRule& rule = at->second.rule;
          rule.site == device.site && (rule.devices == key || std::ranges::count(device.keys, rule.devices) > 0))
        limits.push_back(rule);
  });
  return limits;
}

Status Visit::connect_showing(Turns& turns, Shows shows, const std::string& topic,
                              const std::function<Status(Cluster&)>& work) {
  if (is_viewer() && !topic.empty() && !find_named(snapshot.topics, topic))
    return Error{Code::not_found, fmt::format("\"{}\" is not among the topics.", topic)};
  if (topic == audit::topic) return Error{Code::locked, "The audit trail has a page of its own, for auditors."};
  if (!snapshot.log_error.empty()) return Error{Code::io, "The log does not answer: " + snapshot.log_error};
  ClusterOptions options = console.watcher.options().cluster;
  if (!is_viewer()) return connect(turns, std::move(options), topic, work);

  options.shows = std::move(shows);
  Status status = connect(turns, std::move(options), topic, work);
  if (status || status.error().code == Code::invalid || status.error().code == Code::full) return status;
  return Error{status.error().code == Code::timeout ? Code::timeout : Code::io, failure_for_viewer};
}

Status Visit::with_own_login(const std::function<Status(Cluster&)>& work) {
  auto options = TAKE(console.access.own_login(request, visitor));
  return connect(console.searches, std::move(options), audit::topic, work);
}

// A follower reads little and often, so it borrows connections. Any other request has its own.
Status Visit::connect(Turns& turns, ClusterOptions options, const std::string& topic,
                      const std::function<Status(Cluster&)>& work) {
  const auto turn = turns.take(visitor.name);
  TRY(turn);
  if (woken_at != nullptr) known_bounds = console.arrivals.bounds_after(*woken_at);
  const auto refresh_and_work = [&](Cluster& cluster) -> Status {
    if (!known_bounds || !knows_topic_of(cluster, known_bounds->end)) TRY(cluster.refresh(topic));
    return work(cluster);
  };
  if (is_follower(request)) return console.follower_clusters.lend(std::move(options), refresh_and_work);
  Cluster cluster(std::move(options));
  return refresh_and_work(cluster);
}

void Visit::note_site(std::string_view key) {
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    if (const Building* site = find_named(snapshot.buildings, key.substr(0, end))) return void(entry.site = site->name);
}

std::vector<std::string> Visit::shown_sites() const {
  std::vector<std::string> names;
  if (!is_viewer()) return names;
  for (const auto& [sender, its_sites] : view_->senders)
    for (const auto& [site, shown] : its_sites)
      if (shown) names.push_back(site);
  return names;
}

bool is_follower(const http::Request& request) {
  return !request.parameter("wait_ms").empty() && matches_pattern("/api/v1/topics/*/messages", request.path);
}

Status read_parameter(const http::Request& request, std::string_view name, std::int64_t& target, std::int64_t max) {
  const std::string_view given = request.parameter(name);
  if (given.empty()) return Ok{};
  const auto number = config::parse_integer(given);
  if (!number || *number < 0 || *number > max)
    return Error{Code::invalid, fmt::format("{}: expected a number from 0 to {}, got \"{}\"", name, max, given)};
  target = *number;
  return Ok{};
}

}  // namespace edgelog::ops::console
