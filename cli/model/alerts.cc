#include "cli/model/alerts.h"

#include <fmt/core.h>

#include "cli/model/format.h"

namespace edgelog::cli {
namespace {

struct Rule {
  const char* kind;
  const char* title;  // {} is the count with its noun
  const char* noun;
  const char* link;
  const char* remedy;
};

// clang-format off
constexpr Rule critical_rules[] = {
    {"partition_offline", "{} with partitions offline", "topic", "topics?show=attention",
     "Start the brokers that hold them. Sites keep their events meanwhile."},
    {"node_offline", "{} offline", "broker", "",
     "Start the broker, or check that its advertised address can be reached from here."},
    {"disk_full", "Disk full on {}", "broker", "topics?sort=-bytes",
     "It refuses writes. Add space, shorten a retention with `edgelog topic set`, or delete a topic."},
    {"log_full", "Log full on {}", "agent", "agents?show=attention",
     "New events are being rejected. Free disk space at the site or raise the stream's limit."},
    {"blocked", "{} blocked", "agent", "agents?show=attention",
     "Check that the topic exists and is in the gateway's `topics`; the gateway's log names the cause."},
    {"lost_events", "Events lost in the last 24 h", "", "losses?show=lost",
     "`edgelog consume edgelog.gaps` names each range."},
    {"group_overtaken", "Retention deleted unread events of {}", "group", "groups?show=attention",
     "Start the consumers or raise the retention. `edgelog group delete` removes an unused group."},
};
constexpr Rule warning_rules[] = {
    {"unreadable", "Figures are incomplete", "", "", "Check the brokers."},
    {"offline", "{} offline", "agent", "agents?show=offline",
     "Check the site's link and power. `edgelog agent forget` removes a site that has closed."},
    {"silent", "No heartbeat from {}", "agent", "agents?show=offline",
     "Check the gateways and their MQTT server, and this machine's clock."},
    {"catching_up", "Backlog at {}", "agent", "agents?show=backlog",
     "If it does not drain, the site's link is too slow for its events."},
    {"clock", "Wrong clock on {}", "agent", "agents?show=clock", "Set up NTP at the site: events get this time."},
    {"under_replicated", "{} under-replicated", "topic", "topics?show=attention",
     "Restart no further broker until the replicas are in sync."},
    {"disk", "Disk almost full on {}", "broker", "topics?sort=-bytes",
     "Add space, or shorten the retention with `edgelog topic set`."},
    {"overdue", "Events past their retention in {}", "topic", "topics",
     "A long stop, a restore or a jump of the clock did not count. `edgelog topic expire` erases them."},
    {"leaving", "{} being removed", "broker", "",
     "`edgelog broker remove` shows the progress; `edgelog broker readmit` cancels it."},
    {"group_lag", "{} more than 5 min behind", "consumer group", "groups?show=attention",
     "Start or add consumers. `edgelog group delete` removes an unused group."},
    {"dead_letters", "Dead letters in the last 24 h", "", "losses?show=dead_letters",
     "Correct the device, mapping or destination. The dead-letter topic holds the payloads."},
    {"connector", "{} not running", "connector", "connectors?show=attention", "Remove the cause that it names."},
    {"query", "{} not running", "query", "queries?show=attention", "Remove the cause that it names."},
    {"worker", "No status from {}", "worker", "connectors",
     "Start edgelog-connect or edgelog-streams there, or correct the address in `workers`."},
};
// clang-format on

class Findings {
 public:
  void add(std::string_view kind, const std::string& example, std::int64_t since_ms = unknown) {
    Finding& finding = by_kind_[kind];
    if (++finding.count <= examples_max) finding.examples += (finding.count > 1 ? ", " : "") + example;
    if (since_ms > 0 && (finding.since_ms < 0 || since_ms < finding.since_ms)) finding.since_ms = since_ms;
  }

  void report(const Rule& rule, bool critical, std::vector<Alert>& alerts) const {
    const auto found = by_kind_.find(rule.kind);
    if (found == by_kind_.end()) return;
    const auto& [count, examples, since_ms] = found->second;
    const std::string more = count > examples_max ? fmt::format(" and {} more", count_text(count - examples_max)) : "";
    alerts.push_back({rule.kind, critical, fmt::format(fmt::runtime(rule.title), plural(count, rule.noun)),
                      examples + more, rule.remedy, fmt::format("#/{}", rule.link), since_ms});
  }

 private:
  static constexpr int examples_max = 3;
  struct Finding {
    std::int64_t count = 0;
    std::string examples;
    std::int64_t since_ms = unknown;
  };
  std::map<std::string_view, Finding> by_kind_;
};

std::string with_note(const std::string& name, const std::string& note) {
  return note.empty() ? name : fmt::format("{} ({})", name, note);
}

void examine_disk(const Node& node, const std::string& name, Findings& findings) {
  constexpr std::int64_t day_ms = 86'400'000, notice_ms = 14 * day_ms;  // enough to order a disk
  if (node.disk_free_bytes < 0) return;
  const std::string free = size_text(node.disk_free_bytes) + " free";
  if (node.disk_full_in_ms == 0) return findings.add("disk_full", with_note(name, free));
  const bool fills = node.disk_full_in_ms > 0;
  const bool scarce = node.disk_free_bytes < std::max<std::int64_t>(node.log_bytes / 10, 1 << 30);
  if (!scarce && (!fills || node.disk_full_in_ms >= notice_ms)) return;
  const std::string left =
      node.disk_full_in_ms < day_ms ? "less than a day" : plural(node.disk_full_in_ms / day_ms, "day");
  findings.add("disk", with_note(name, fills ? fmt::format("{}, {} left at the present rate", free, left) : free));
}

void examine_log(const Snapshot& snapshot, Findings& findings) {
  for (const Node& node : snapshot.nodes) {
    const std::string name = fmt::format("node {}", node.id.value());
    if (!node.online) findings.add("node_offline", with_note(name, node.address));
    if (node.membership == "leaving")
      findings.add("leaving", with_note(name, plural(node.replicas, "replica") + " left"));
    examine_disk(node, name, findings);
  }
  for (const Topic& topic : snapshot.topics) {
    if (topic.overdue > 0) findings.add("overdue", with_note(topic.name, plural(topic.overdue, "event")));
    if (topic.sum(&Partition::offline) > 0) findings.add("partition_offline", topic.name);
    if (topic.sum(&Partition::under_replicated) > 0) findings.add("under_replicated", topic.name);
  }
  for (const std::string& reason : snapshot.unreadable) findings.add("unreadable", reason);
}

void examine_fleet(const Snapshot& snapshot, Findings& findings) {
  for (const Agent& agent : snapshot.agents) {
    const std::int64_t heard_ms = std::max(agent.report->since_ms, agent.report->seen_ms);
    if (agent.state != AgentState::online)
      findings.add(agent.state_name(), with_note(agent.name, agent.reason()),
                   agent.connected() ? agent.flow.oldest_ms : heard_ms);
    if (agent.connected() && agent.clock_wrong())
      findings.add("clock", with_note(agent.name, std::string(agent.report->clock)));
  }
  constexpr std::int64_t day_ms = 86'400'000;
  for (const Loss& loss : snapshot.losses)
    if (loss.last_ms > snapshot.at_ms - day_ms)
      findings.add(loss.is_gap() ? "lost_events" : "dead_letters", with_note(loss.name, loss.explanation()),
                   loss.first_ms);
}

void examine_consumers(const Snapshot& snapshot, Findings& findings) {
  for (const Group& group : snapshot.groups) {
    if (group.expired > 0) findings.add("group_overtaken", with_note(group.name, plural(group.expired, "event")));
    if (group.lag_ms > lagging_after_ms) findings.add("group_lag", with_note(group.name, duration_text(group.lag_ms)));
  }
  for (const Job& job : snapshot.connectors)
    if (job.troubled()) findings.add("connector", with_note(job.name, job.reason), job.since_ms);
  for (const Job& job : snapshot.queries)
    if (job.troubled()) findings.add("query", with_note(job.name, job.reason), job.since_ms);
  for (const std::string& reason : snapshot.silent_workers) findings.add("worker", reason);
}

}  // namespace

std::vector<Alert> alerts_of(const Snapshot& snapshot) {
  std::vector<Alert> alerts;
  if (!snapshot.log_error.empty())
    alerts.push_back({"log_down", true, "The log does not answer", snapshot.log_error,
                      "Start the brokers, or correct the console's address or login. Sites keep their events.", "#/",
                      snapshot.at_ms});
  Findings findings;
  examine_log(snapshot, findings);
  examine_fleet(snapshot, findings);
  examine_consumers(snapshot, findings);
  for (const Rule& rule : critical_rules) findings.report(rule, true, alerts);
  for (const Rule& rule : warning_rules) findings.report(rule, false, alerts);
  return alerts;
}

}  // namespace edgelog::cli
