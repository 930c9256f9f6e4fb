#include "ops/model/alerts.h"

#include <fmt/core.h>

#include <cctype>
#include <set>

#include "common/fleet/mapping_advice.h"
#include "common/text/job_warning.h"
#include "common/text/strings.h"
#include "common/wire/lake_wait.h"
#include "common/wire/operator_configs.h"
#include "ops/model/flow_steps.h"
#include "ops/model/format.h"
#include "ops/model/loss_alerts.h"
#include "ops/model/reported_cause.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops {
namespace {

using Findings = std::vector<Finding>;

// The cause is the first words of the reason. Numbers, quotations and brackets differ from one attempt to the next.
Finding finding_by_reason(std::string kind, std::string subject, std::string reason, std::int64_t since_ms = unknown) {
  constexpr std::size_t cause_bytes_max = 80;
  std::string cause;
  std::string_view rest = std::string_view(reason).substr(0, reason.find_first_of("(\""));
  while (!rest.empty() && cause.size() < cause_bytes_max) {
    const std::string_view word = text::take_until(rest, ' ');
    const bool is_address = word.find("://") != std::string_view::npos;
    if (is_address || word.find_first_of("0123456789") == std::string_view::npos)
      cause.append(cause.empty() ? "" : " ").append(word.substr(0, cause_bytes_max));
  }
  return {std::move(kind), std::move(subject), std::move(reason), since_ms, std::move(cause)};
}

// Which broker reports a held name, a hole or a lake does not matter, and may change.
Finding finding_of_tier(const std::string& node, const std::string& problem) {
  if (problem.starts_with(wire::lake_wait_problem))
    return {"lake_wait", "", problem, unknown, problem.substr(0, problem.find(','))};
  switch (reported_cause(problem)) {
    case ReportedCause::held_name: return {"held_name", "", problem, unknown, problem};
    case ReportedCause::hole: return {"hole", "", problem, unknown, std::string(subject_of_hole(problem))};
    case ReportedCause::two_clusters: return finding_by_reason("two_clusters", node, problem);
    default: return finding_by_reason("bucket", node, problem);
  }
}

void examine_disk(const Node& node, const std::string& name, const Backups& backups, Findings& findings) {
  constexpr std::int64_t day_ms = 86'400'000, notice_ms = 14 * day_ms;  // enough to order a disk
  if (node.disk_free_bytes < 0) return;
  const std::string free = size_text(node.disk_free_bytes) + " free";
  const std::string backup =
      backups.beside_log.empty()
          ? ""
          : "; run `sudo edgelog backup --make-room`, then move the backup " + backups.beside_log + " to another disk";
  if (node.disk_full_in_ms == 0) return findings.push_back({"disk_full", name, free + backup});
  const bool fills = node.disk_full_in_ms > 0;
  const bool scarce = node.disk_free_bytes < std::max<std::int64_t>(node.log_bytes / 10, 1 << 30);
  if (!scarce && (!fills || node.disk_full_in_ms >= notice_ms)) return;
  const std::string left =
      node.disk_full_in_ms < day_ms ? "less than a day" : plural(node.disk_full_in_ms / day_ms, "day");
  findings.push_back(
      {"disk", name, (fills ? fmt::format("{}, {} left at the present rate", free, left) : free) + backup});
}

void examine_log(const Snapshot& snapshot, Findings& findings) {
  if (!snapshot.log_error.empty()) findings.push_back({"log_down", "", snapshot.log_error, snapshot.at_ms});
  for (const Node& node : snapshot.nodes) {
    const std::string name = fmt::format("node {}", node.id.value());
    if (!node.online) findings.push_back({"node_offline", name, node.address});
    if (node.membership == "leaving") findings.push_back({"leaving", name, plural(node.replicas, "replica") + " left"});
    if (!node.limits.empty()) findings.push_back(finding_by_reason("limit", name, node.limits));
    if (!node.audit_problem.empty()) findings.push_back({"audit", name, node.audit_problem});
    examine_disk(node, name, snapshot.backups, findings);
    for (const std::string& problem : node.bucket_problem) findings.push_back(finding_of_tier(name, problem));
  }
  for (const Topic& topic : snapshot.topics) {
    const std::size_t first = findings.size();
    if (topic.overdue > 0) findings.push_back({"overdue", topic.name, plural(topic.overdue, "event")});
    if (topic.sum(&Partition::offline) > 0) findings.push_back({"partition_offline", topic.name});
    if (topic.sum(&Partition::under_replicated) > 0) findings.push_back({"under_replicated", topic.name});
    for (Finding& finding : std::span(findings).subspan(first)) finding.topic = topic.name;
  }
  for (const std::string& reason : snapshot.unreadable) findings.push_back({"unreadable", "", reason});
}

void examine_backups(const Snapshot& snapshot, Findings& findings) {
  const Backups& backups = snapshot.backups;
  if (backups.failed_ms >= 0) findings.push_back(finding_by_reason("backup", "", backups.failure, backups.failed_ms));
  if (backups.is_overdue(snapshot.at_ms))
    findings.push_back({"backup_overdue", "", "the newest is " + backups.text(snapshot.at_ms)});
}

// To a broker, a snapshot looks like a restart, and Apache Kafka tells nothing. The sites notice both.
void examine_restores(const Snapshot& snapshot, Findings& findings) {
  for (const std::string& folder : snapshot.former_logs) findings.push_back({"former_log", folder});
  if (snapshot.nodes.empty()) return;  // This is a viewer's snapshot.
  const auto is_recent = [&](std::int64_t at_ms) {
    return at_ms >= 0 && std::abs(snapshot.at_ms - at_ms) < 86'400'000;
  };
  const auto went_back = [&](const Loss& loss) {
    return loss.is_gap() && loss.reason == "log_went_back" && is_recent(loss.last_ms);
  };
  if (std::ranges::any_of(snapshot.nodes, is_recent, &Node::restored_ms))
    findings.push_back({"restored", "", "a broker has started on restored, moved or recovered data"});
  else if (std::ranges::any_of(snapshot.losses, went_back) || is_recent(snapshot.watch.refilled_ms))
    findings.push_back({"restored", "", "sites find that the log went back, as it does with a snapshot"});
}

void examine_agent(const Agent& agent, std::int64_t now_ms, Findings& findings) {
  const std::int64_t heard_ms = std::max(agent.report->since_ms, agent.report->seen_ms);
  const bool pushed_out = agent.twin() && !agent.connected() && now_ms - heard_ms < 60'000;  // by its twin
  if (agent.state != AgentState::online && agent.state < AgentState::blocked && !pushed_out)
    findings.push_back(
        {std::string(agent.state_name()), agent.name, "", agent.connected() ? agent.flow.oldest_ms : heard_ms});
  for (const Agent::StuckStream& stream : agent.stuck_streams())
    findings.push_back({std::string(agent_state_names[static_cast<std::size_t>(stream.state)]), agent.name,
                        stream.reason, agent.flow.oldest_ms, "stream " + stream.topic});
  if (agent.connected() && agent.clock_wrong() && agent.report->clock != "server")
    findings.push_back({"clock", agent.name, std::string(agent.report->clock)});
  if (agent.connected() && agent.health)
    for (const fleet::Remark& note : agent.health->report.notes) {
      if (note.subject == "disk") findings.push_back({"in_memory", agent.name});
      if (note.subject == "receiver") findings.push_back({"receiver", agent.name, note.text});
      if (fleet::is_mapping_advice(note.text))
        findings.push_back({"mapping_advice", agent.name, note.text, unknown,
                            note.subject + ": " + note.text.substr(0, note.text.find(','))});
    }
  if (agent.twin()) findings.push_back({"twin", agent.name, "", agent.health->received_ms});
  for (const std::string& problem : agent.problems())
    findings.push_back(
        {"unwell", agent.name, problem, agent.health->received_ms, problem.substr(0, problem.find(": "))});
  if (std::string failed = agent.failed_order(); !failed.empty())
    findings.push_back(finding_by_reason("order", agent.name, std::move(failed)));
  if (std::string failed = failed_upgrade(agent); !failed.empty())
    findings.push_back(finding_by_reason("upgrade", agent.name, std::move(failed)));
}

void examine_server_clocks(const Snapshot& snapshot, Findings& findings) {
  std::map<std::string, std::int64_t> agents_on_server_time;  // by gateway
  for (const Agent& agent : snapshot.agents)
    if (agent.report->clock == "server" && agent.state != AgentState::offline)
      ++agents_on_server_time[agent.report->gateway];
  for (const auto& [gateway, count] : agents_on_server_time)
    findings.push_back({"server_clock", gateway, "it differs from the confirmed time of " + plural(count, "site")});
}

void examine_fleet(const Snapshot& snapshot, Findings& findings) {
  examine_server_clocks(snapshot, findings);
  if (!snapshot.agents.empty() && gateways_of(snapshot) == Gateways::gone)
    findings.push_back({"no_gateway", "", "the group of the gateways has no member"});
  if (snapshot.site_register && snapshot.site_register->is_lost())
    findings.push_back({"register_lost", "", "edgelog.watch has lost the record of which agent serves which site"});
  if (snapshot.has_unmarked_viewers)
    findings.push_back({"unmarked_viewers", "", "a loss of the watcher's topics could show them another site"});
  for (const Agent& agent : snapshot.agents) {
    const std::size_t first = findings.size();
    examine_agent(agent, snapshot.at_ms, findings);
    for (Finding& finding : std::span(findings).subspan(first)) finding.site = agent.site();
    // This is for the operators, so it belongs to no site.
    if (agent.misplaced()) findings.push_back({"misplaced", agent.name, claim_text(agent), agent.health->received_ms});
  }
}

// Rules follow keys, so a device or a site that is renamed leaves its rules behind.
void examine_rules(const Snapshot& snapshot, const SiteDevices& site, Findings& findings) {
  const Building* building = site.has_own_rules ? find_named(snapshot.buildings, site.name) : nullptr;
  if (building && !building->agents.empty() && building->agent_names(false).empty())
    findings.push_back({"rule", site.name, "no agent serves this site any more", unknown, "", site.name});
  else if (site.silent_with_rule > 0 && site.present && !site.silent && site.dead_hubs == 0)
    findings.push_back({"rule", site.name, plural(site.silent_with_rule, "silent device"), unknown, "", site.name});
}

void examine_devices(const Snapshot& snapshot, Findings& findings) {
  const WatchState& watch = snapshot.watch;
  if (watch.stopped(snapshot.at_ms)) findings.push_back({"watch", "", "it has stopped", watch.written_ms});
  if (watch.paused) findings.push_back({"paused", "", "none is raised or sent"});
  for (const std::string& problem : watch.problems) findings.push_back(finding_by_reason("watch", "", problem));
  if (watch.unusable_devices > 0)
    findings.push_back({std::string(unusable_kind), "", plural(watch.unusable_devices, "device")});
  for (const RuleFault& fault : watch.rule_faults)
    findings.push_back({fault.kind, fault.site, fault.note, unknown, "", fault.site});
  for (const SiteDevices& site : snapshot.sites) {
    if (site.dead_hubs > 0 && site.present)
      findings.push_back({"hub", site.name, plural(site.dead_hubs, "hub"), unknown, "", site.name});
    else if (site.silent && site.present)
      findings.push_back({"site_silent", site.name, plural(site.devices, "device"), site.last_ms, "", site.name});
    examine_rules(snapshot, site, findings);
    if (site.overfull)
      findings.push_back({"devices", site.name, plural(site.devices, "device") + " listed", unknown, "", site.name});
  }
}

// Without an all-clear, the events of a second fire equal those of the first. An alarm that nobody has taken is still
// being repeated.
void examine_alarms(const Snapshot& snapshot, Findings& findings) {
  for (const auto& alarm : snapshot.alarms) {
    const AlarmFacts& facts = alarm->alarm;
    if (facts.taken_by.empty() || facts.from_query || facts.stranger || !alarm->is_in_air() || !alarm->is_still_on())
      continue;
    if (snapshot.at_ms - facts.raised_ms >= 3'600'000)
      findings.push_back({"stuck", alarm->site, fmt::format("{}, alarm {}", alarm->subject, alarm->cause),
                          alarm->since_ms, alarm->cause, alarm->site, alarm->topic});
  }
}

// The broker does not know that a query keeps its members in another group.
void examine_idle_groups(const Snapshot& snapshot, Findings& findings) {
  for (const Node& node : snapshot.nodes)
    for (const auto& [name, left_ms] : node.expiring_groups)
      if (const Group* group = find_named(snapshot.groups, name); group && group->members.empty())
        findings.push_back(
            {"group_expiring", name,
             left_ms > 0 ? fmt::format("in {} at the earliest", duration_text(left_ms)) : "at any time"});
}

void examine_consumers(const Snapshot& snapshot, Findings& findings) {
  for (const Group& group : snapshot.groups) {
    if (group.expired > 0) findings.push_back({"group_overtaken", group.name, plural(group.expired, "event")});
    if (group.lag_ms > lagging_after_ms && !may_have_finished(snapshot, group))
      findings.push_back({"group_lag", group.name, duration_text(group.lag_ms)});
  }
}

void examine_job(const Job& job, const std::string& kind, Findings& findings) {
  if (!job.watched) return;
  if (job.has_problem()) return findings.push_back(finding_by_reason(kind, job.name, job.reason, job.since_ms));
  if (kind == "connector" && reported_cause(job.reason) == ReportedCause::bucket_versioning)
    findings.push_back({"bucket", job.name, job.reason});
  if (job.reason.starts_with(text::job_warning))
    findings.push_back(finding_by_reason(kind + "_warning", job.name, job.reason.substr(text::job_warning.size())));
}

void examine_workers(const Snapshot& snapshot, Findings& findings) {
  for (const Job& job : snapshot.connectors) examine_job(job, "connector", findings);
  for (const Job& job : snapshot.queries) examine_job(job, "query", findings);
  for (const std::string_view line : snapshot.silent_workers) {  // "ADDRESS (REASON)" or "NAME (REASON)"
    std::string_view reason = line;
    const std::string address(text::take_until(reason, ' '));
    if (text::skip(reason, '(')) reason.remove_suffix(1);
    findings.push_back({"worker", address, std::string(reason)});
  }
  std::set<std::string> shared_names;
  for (const Worker& worker : snapshot.workers) {
    if (!worker.watched || worker.state != WorkerState::running) continue;
    if (worker.has_twin && shared_names.insert(worker.name).second)
      findings.push_back({"twin_workers", worker.name, "two workers have this name"});
    if (worker.pipeline && !worker.pipeline->problem.empty())
      findings.push_back(finding_by_reason("pipeline", worker.name, worker.pipeline->problem));
  }
}

void add_alert(const FaultRow& rule, const Findings& findings, std::int64_t examples_max, std::vector<Alert>& alerts) {
  Alert alert{rule.kind, rule.level == Level::critical, "", "", rule.action, fmt::format("#/{}", rule.link)};
  std::int64_t count = 0;
  std::set<std::string_view> subjects;
  for (const Finding& finding : findings) {
    if (finding.kind != alert.kind) continue;
    subjects.insert(finding.subject);
    if (++count <= examples_max) alert.detail += (count > 1 ? ", " : "") + finding.text();
    if (finding.since_ms > 0 && (alert.since_ms < 0 || finding.since_ms < alert.since_ms))
      alert.since_ms = finding.since_ms;
  }
  if (count == 0) return;
  if (count > examples_max) alert.detail += fmt::format(" and {} more", count_text(count - examples_max));
  alert.title = fmt::format(fmt::runtime(rule.title), plural(std::ssize(subjects), rule.noun));
  alert.causes = count;
  alerts.push_back(std::move(alert));
}

}  // namespace

std::string Finding::text() const {
  return subject.empty() || note.empty() ? subject + note : fmt::format("{} ({})", subject, note);
}

std::string shell_word(const std::string& word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.' || c == '/';
  };
  if (std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

std::string claim_text(const Agent& agent) {
  return fmt::format("it reports {} but serves {}; `edgelog agent move {} --site {}`", agent.reported_site(),
                     agent.site().empty() ? "no site" : agent.site(), agent.name, shell_word(agent.reported_site()));
}

Gateways gateways_of(const Snapshot& snapshot) {
  bool known = snapshot.had_gateways;
  for (const Group& group : snapshot.groups) {
    if (!group.of_gateways) continue;
    if (group.state != "empty") return group.members.empty() ? Gateways::unknown : Gateways::present;
    known = true;
  }
  const bool has_all_groups = snapshot.unreadable.size() == snapshot.unreadable_losses;
  return known && has_all_groups ? Gateways::gone : Gateways::unknown;
}

bool is_critical(std::string_view kind) {
  const FaultRow* const row = find_fault_row(kind);
  return row != nullptr && row->level == Level::critical;
}

std::string title_of(std::string_view kind, std::int64_t subjects) {
  const FaultRow* const row = find_fault_row(kind);
  return row ? fmt::format(fmt::runtime(row->title), plural(subjects, row->noun)) : label(kind);
}

std::vector<Finding> findings_of(const Snapshot& snapshot) {
  Findings findings;
  examine_log(snapshot, findings);
  examine_backups(snapshot, findings);
  examine_restores(snapshot, findings);
  examine_fleet(snapshot, findings);
  examine_losses(snapshot, findings);
  examine_devices(snapshot, findings);
  examine_alarms(snapshot, findings);
  examine_idle_groups(snapshot, findings);
  examine_consumers(snapshot, findings);
  examine_workers(snapshot, findings);
  return findings;
}

std::vector<Alert> alerts_of(const std::vector<Finding>& findings, std::int64_t examples_max) {
  std::vector<Alert> alerts;
  for (const FaultRow& row : fault_rows()) add_alert(row, findings, examples_max, alerts);
  std::ranges::stable_sort(alerts, std::greater{}, [](const Alert& alert) { return class_of_fault(alert.kind); });
  return alerts;
}

std::vector<Alert> alerts_of(const Snapshot& snapshot) { return alerts_of(findings_of(snapshot), 3); }

AlertClass highest_class(const Snapshot& snapshot) {
  AlertClass highest = AlertClass::record;
  for (const Alert& alert : snapshot.alerts) highest = std::max(highest, class_of_fault(alert.kind));
  for (const auto& alarm : snapshot.alarms) highest = std::max(highest, alarm->alert_class());
  return highest;
}

}  // namespace edgelog::ops
