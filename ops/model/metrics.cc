#include "ops/model/metrics.h"

#include <fmt/core.h>

#include "ops/model/format.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops {
namespace {

std::string with_backslash_before(std::string_view special, std::string_view value) {
  std::string out;
  for (const char c : value) {
    if (special.find(c) != std::string_view::npos) out += '\\';
    out += c;
  }
  return out;
}

// name="value". Two series with the same labels spoil a scrape. So a value whose control characters are spelled out
// ends in a line feed, which tells it from a value that has that spelling itself.
std::string labelled(std::string_view name, std::string_view value) {
  const bool is_plain = printable(value) == value;
  const std::string shown = is_plain ? std::string(value) : printable(with_backslash_before("\\", value));
  return fmt::format(R"({}="{}{}")", name, with_backslash_before(R"("\)", shown), is_plain ? "" : "\\n");
}

std::string partition_labels(const std::string& topic, PartitionIndex partition) {
  return fmt::format("partition=\"{}\",{}", partition.value(), labelled("topic", topic));
}

class Exposition {
 public:
  // For the samples that follow.
  void labels(std::string text) { labels_ = std::move(text); }
  // Leaves out an unknown value. A name that ends in _total is a counter.
  void add(std::string_view name, std::int64_t value, std::string_view help) {
    if (value >= 0) add_text(name, std::to_string(value), help);
  }
  void add_seconds(std::string_view name, std::int64_t ms, std::string_view help) {
    if (ms >= 0) add_text(name, fmt::format("{}.{:03}", ms / 1000, ms % 1000), help);
  }
  void add_text(std::string_view name, std::string_view value, std::string_view help) {
    std::string& family = families_[name];
    if (family.empty())
      family =
          fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, name.ends_with("_total") ? "counter" : "gauge");
    family +=
        labels_.empty() ? fmt::format("{} {}\n", name, value) : fmt::format("{}{{{}}} {}\n", name, labels_, value);
  }
  std::string take() {
    std::size_t size = 0;
    for (const auto& [name, family] : families_) size += family.size();
    std::string text;
    text.reserve(size);
    for (auto& [name, family] : families_) text += std::exchange(family, {});
    return text;
  }

 private:
  std::map<std::string_view, std::string> families_;
  std::string labels_;
};

void expose(Exposition& out, const Node& node) {
  out.labels(labelled("id", std::to_string(node.id.value())));
  out.add("edgelog_node_up", node.online, "1 if the broker answers.");
  out.add("edgelog_node_disk_free_bytes", node.disk_free_bytes, "Free space for the broker's log.");
  out.add_seconds("edgelog_node_disk_full_in_seconds", node.disk_full_in_ms,
                  "Time until the disk is full at the present rates.");
  out.add("edgelog_node_log_bytes", node.log_bytes, "Size of all replicas on the broker.");
  out.labels(fmt::format("{},id=\"{}\"", labelled("address", node.address), node.id.value()));
  if (node.online) out.add("kafka_broker_info", 1, "The address of each broker.");
}

void expose(Exposition& out, const Topic& topic) {
  out.labels(labelled("topic", topic.name));
  out.add("kafka_topic_partitions", std::ssize(topic.partitions), "Partitions of the topic.");
  out.add("edgelog_topic_size_bytes", topic.sum(&Partition::bytes), "Size of one replica of the topic.");
  out.add("edgelog_topic_overdue_events", topic.overdue, "Events that have outlived their retention.");
  for (const Partition& p : topic.partitions) {
    out.labels(partition_labels(topic.name, p.index));
    out.add("kafka_topic_partition_current_offset", p.end, "The high watermark.");
    out.add("kafka_topic_partition_oldest_offset", p.start, "The log start offset.");
    out.add_text("kafka_topic_partition_leader", std::to_string(p.leader.value()), "The leader's id, or -1.");
    out.add("kafka_topic_partition_leader_is_preferred", !p.replicas.empty() && p.replicas[0] == p.leader,
            "1 if the first replica leads.");
    out.add("kafka_topic_partition_replicas", std::ssize(p.replicas), "Replicas of the partition.");
    out.add("kafka_topic_partition_in_sync_replica", std::ssize(p.in_sync), "Replicas that are in sync.");
    out.add("kafka_topic_partition_under_replicated_partition", p.under_replicated(), "1 if a replica is out of sync.");
  }
}

void expose(Exposition& out, const Group& group) {
  const std::string name = labelled("consumergroup", group.name);
  out.labels(name);
  out.add("kafka_consumergroup_members", std::ssize(group.members), "Members of the group.");
  out.add_seconds("edgelog_consumergroup_lag_seconds", group.lag_ms, "Age of the group's oldest next event.");
  out.add("edgelog_consumergroup_expired_events", group.expired, "Unread events that retention has deleted.");
  for (const Position& p : group.positions) {
    out.labels(fmt::format("{},{}", name, partition_labels(p.topic, p.partition)));
    out.add("kafka_consumergroup_current_offset", p.committed, "The committed offset.");
    out.add("kafka_consumergroup_lag", p.lag, "Offsets between the next unread event and the high watermark.");
  }
}

void expose(Exposition& out, const Agent& agent) {
  const Report& report = *agent.report;
  out.labels(labelled("agent", agent.name));
  out.add("edgelog_fleet_agent_online", agent.connected(), "1 if the agent is connected and sends heartbeats.");
  const bool current = agent.flow.backlog >= 0;
  if (current) {
    out.add("edgelog_fleet_agent_backlog_events", report.backlog, "Events that wait at the site.");
    out.add_seconds("edgelog_fleet_agent_backlog_age_seconds",
                    report.oldest_ms < 0 ? 0 : report.seen_ms - report.oldest_ms,
                    "Age of the oldest event that waits at the site.");
    out.add("edgelog_fleet_agent_disk_free_bytes", report.disk_free_bytes, "Free space for the agent's log.");
  }
  const auto problem = [&](std::string_view which) {
    out.labels(labelled("agent", agent.name) + "," + labelled("problem", which));
    out.add("edgelog_fleet_agent_problem", 1,
            "Present while the agent has the problem: blocked, log_full, clock, server_clock, unwell, twin, "
            "misplaced, order or upgrade.");
  };
  if (agent.state >= AgentState::blocked) problem(agent.state_name());
  if (current && agent.clock_wrong()) problem(report.clock == "server" ? "server_clock" : "clock");
  if (agent.unwell()) problem("unwell");
  if (agent.twin()) problem("twin");
  if (agent.misplaced()) problem("misplaced");
  if (!agent.failed_order().empty()) problem("order");
  if (!failed_upgrade(agent).empty()) problem("upgrade");
}

// Sites choose these texts, so their number is limited.
void expose_versions(Exposition& out, const std::vector<Agent>& agents) {
  constexpr std::size_t versions_max = 100;
  std::map<std::string_view, std::int64_t> counts;
  for (const Agent& agent : agents) {
    const std::string_view version = agent.report->software;
    ++counts[counts.size() < versions_max || counts.contains(version) ? version : "(others)"];
  }
  for (const auto& [version, count] : counts) {
    out.labels(labelled("version", version.empty() ? "unknown" : version));
    out.add("edgelog_fleet_agents_by_version", count, "Agents by the version of their package.");
  }
}

void expose(Exposition& out, const SiteDevices& site) {
  const auto problem = [&](std::string_view which) {
    out.labels(labelled("problem", which) + "," + labelled("site", site.name));
    out.add("edgelog_site_problem", 1, "Present while the site's devices have the problem: hub, silent or too_many.");
  };
  if (site.dead_hubs > 0 && site.present) problem("hub");
  if (site.silent && site.present) problem("silent");
  if (site.overfull) problem("too_many");
}

void expose_alarms(Exposition& out, const Notices& alarms) {
  std::map<std::string, std::int64_t> counts;
  for (const auto& alarm : alarms) ++counts[labelled("alarm", alarm->subject) + "," + labelled("site", alarm->site)];
  for (const auto& [labels, count] : counts) {
    out.labels(labels);
    out.add("edgelog_alarms", count, "Open alarms of devices and queries.");
  }
}

void expose_kinds(Exposition& out, const Snapshot& snapshot) {
  const auto add = [&](std::string_view kind, AlertClass alert_class, std::int64_t count) {
    out.labels(labelled("class", class_name(alert_class)) + "," + labelled("kind", kind));
    out.add("edgelog_alerts", count, "1 for each kind of alert that is active; for the kind alarm, how many are open.");
  };
  for (const FaultRow& row : fault_rows())
    add(row.kind, row.alert_class, std::ranges::count(snapshot.alerts, std::string_view(row.kind), &Alert::kind));
  for (const AlertClass alert_class : {AlertClass::danger, AlertClass::today})
    add(alarm_kind, alert_class, std::ranges::count(snapshot.alarms, alert_class, &Notice::alert_class));
}

void expose(Exposition& out, const Job& job, std::string_view kind) {
  if (!job.watched) return;
  out.labels(
      fmt::format("{},{},{}", labelled("kind", kind), labelled("name", job.name), labelled("worker", job.worker)));
  out.add("edgelog_job_failing", job.has_problem(), "1 if the connector or query is waiting, failed or stopped.");
}

void expose_totals(Exposition& out, const Snapshot& snapshot) {
  const Totals totals = totals_of(snapshot);
  std::int64_t gaps = 0;
  for (const Loss& loss : snapshot.losses) gaps += loss.is_gap() ? loss.records : 0;
  out.add("kafka_brokers", std::ranges::count(snapshot.nodes, true, &Node::online), "Brokers that answer.");
  out.add("edgelog_offline_partitions", totals.offline_partitions, "Partitions without a leader that answers.");
  if (snapshot.unreadable.empty()) {  // else the totals would later jump as if something had been lost
    out.add("edgelog_fleet_gaps_total", gaps, "Records in edgelog.gaps.");
    out.add("edgelog_fleet_lost_events_total", totals.lost, "Events that edgelog.gaps counts as lost.");
    out.add("edgelog_dead_letters_total", totals.dead_letters, "Records in the dead-letter topics.");
  }
  if (snapshot.watch.written_ms >= 0) {
    out.add("edgelog_watch_up", !snapshot.watch.misses_alarms(snapshot.at_ms) && snapshot.watch.problems.empty(),
            "1 if edgelog watch follows the events and can send its alerts.");
    out.add("edgelog_devices", totals.devices, "Devices of all sites.");
    out.add("edgelog_devices_silent", totals.silent_devices, "Devices that are quiet for longer than usual.");
    out.add("edgelog_devices_low_battery", totals.low_batteries, "Devices whose battery is low.");
  }
  if (snapshot.site_register)
    out.add("edgelog_site_register_lost", snapshot.site_register->is_lost(),
            "1 if the record of which agent serves which site is lost.");
  out.add("edgelog_unreadable_parts", std::ssize(snapshot.unreadable),
          "Parts of the log that the console cannot read.");
  out.add("edgelog_alarms_current", snapshot.has_read_alarms, "1 if the console has read all changes of alarms.");
  out.add("edgelog_unreachable_workers", std::ssize(snapshot.silent_workers), "Workers that give no status.");
  for (const std::string_view state : agent_state_names) {
    out.labels(labelled("state", state));
    out.add("edgelog_fleet_agents", std::ranges::count(snapshot.agents, state, &Agent::state_name), "Agents by state.");
  }
}

}  // namespace

std::string metrics_text(const Snapshot& snapshot) {
  Exposition out;
  const bool up = snapshot.at_ms >= 0 && snapshot.log_error.empty();
  out.add("edgelog_log_up", up, "1 if the log answers the console.");
  // A series that vanishes counts as resolved, so these keep their last known values while the log is down.
  expose_alarms(out, snapshot.alarms);
  if (snapshot.at_ms >= 0) expose_kinds(out, snapshot);
  if (!up) return out.take();
  out.labels("");
  out.add_seconds("edgelog_snapshot_timestamp_seconds", snapshot.at_ms, "When these figures were read.");
  out.add_seconds("edgelog_backup_timestamp_seconds", snapshot.backups.newest_ms, "Of the newest complete backup.");
  out.add("edgelog_backup_failed", snapshot.backups.failed_ms >= 0, "1 if the last backup has failed.");
  out.add("edgelog_backup_overdue", snapshot.backups.is_overdue(snapshot.at_ms), "1 if the next backup is overdue.");
  expose_totals(out, snapshot);
  for (const Node& node : snapshot.nodes) expose(out, node);
  for (const Topic& topic : snapshot.topics) expose(out, topic);
  for (const Group& group : snapshot.groups) expose(out, group);
  for (const Agent& agent : snapshot.agents) expose(out, agent);
  expose_versions(out, snapshot.agents);
  for (const SiteDevices& site : snapshot.sites) expose(out, site);
  for (const Job& job : snapshot.connectors) expose(out, job, "connector");
  for (const Job& job : snapshot.queries) expose(out, job, "query");
  return out.take();
}

}  // namespace edgelog::ops
