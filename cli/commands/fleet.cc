// edgelog status, agent, losses.
#include <fmt/core.h>

#include "cli/backup/folders.h"
#include "cli/backup/lake_backup.h"
#include "cli/commands/alert.h"
#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/commands/device.h"
#include "cli/commands/losses.h"
#include "cli/commands/site_change.h"
#include "cli/commands/site_flags.h"
#include "cli/commands/worker.h"
#include "cli/fleet/site_log.h"
#include "common/uplink/names.h"
#include "ops/kafka/options.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/topics.h"
#include "ops/model/alerts.h"
#include "ops/model/group_lag.h"
#include "ops/model/last_seen.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops::cli {
namespace {

std::string age_text(std::int64_t then_ms, std::int64_t now_ms) {
  return duration_text(then_ms <= 0 ? unknown : std::max<std::int64_t>(0, now_ms - then_ms));
}

std::string eta_text(const Agent& agent) { return agent.stalled() ? "Not draining" : duration_text(agent.eta_ms()); }

std::string health_text(const Agent& agent) {
  std::vector<std::string> lines = agent.problems();
  if (agent.alarms > 0) lines.insert(lines.begin(), plural(agent.alarms, "open alarm"));
  if (agent.devices_silent) lines.emplace_back("all devices silent");
  if (agent.silent_devices > 0) lines.push_back(plural(agent.silent_devices, "silent device"));
  if (agent.low_batteries > 0)
    lines.push_back(fmt::format("{} with a low battery", plural(agent.low_batteries, "device")));
  if (agent.misplaced()) lines.insert(lines.begin(), claim_text(agent));
  if (agent.twin()) lines.insert(lines.begin(), "two machines use this name");
  if (!agent.dangers.empty()) lines.insert(lines.begin(), "Danger: " + joined(agent.dangers));
  if (!agent.failed_order().empty()) lines.push_back(agent.failed_order());
  if (std::string upgrade = upgrade_text(agent); !upgrade.empty()) lines.push_back(std::move(upgrade));
  return !lines.empty() ? joined(lines) : agent.health_name() == "ok" ? "OK" : "Unknown";
}

std::string link_text(const Report& report) {
  if (report.link_round_trip_ms < 0) return "not measured";
  const std::string rate =
      report.link_bytes_per_s > 0 ? size_text(report.link_bytes_per_s) + "/s" : "rate not measured yet";
  return fmt::format("{}, round trip {} ms", rate, report.link_round_trip_ms);
}

std::string writes_text(const fleet::Report& health) {
  const std::int64_t bytes = health.written_bytes_per_day;
  return (bytes > 0 ? size_text(bytes) + " a day" : "not measured yet") + (health.flash ? ", on flash" : "");
}

void print_agent(const Agent& agent) {
  const Report& report = *agent.report;
  std::vector<Cells> table{{"Agent", agent.name},
                           {"State", label(agent.state_name()) + (agent.reason().empty() ? "" : ": " + agent.reason())},
                           {"Health", health_text(agent)},
                           {"Last seen", local_time_text(last_seen_ms(agent))},
                           {"ETA", eta_text(agent)},
                           {"Link", link_text(report)},
                           {"Free disk", size_text(report.disk_free_bytes)},
                           {"Clock", std::string(report.clock)},
                           {"Version", report.software},
                           {"Gateway", report.gateway}};
  if (agent.health) {
    const fleet::Report& health = agent.health->report;
    table.insert(table.end(), {Cells{"Site", agent.site()}, Cells{"Host", health.host}});
    table.push_back({"Disk writes", writes_text(health)});
    for (const auto& [input, mapping] : health.mappings)
      table.push_back({"Input", fmt::format("{}, with the mapping {}", input, mapping)});
    table.push_back({"Settings", health.running.serial > 0 ? fmt::format("bundle {}, version {}", health.running.bundle,
                                                                         health.running.digest)
                                                           : "its own file"});
    table.push_back({"Upgrades", upgrade_consent_text(agent)});
    for (const auto& [subject, text] : health.notes) table.push_back({"Note", fmt::format("{}: {}", subject, text)});
  }
  if (agent.labels)
    for (const auto& [name, value] : *agent.labels) table.push_back({"Label", fmt::format("{}={}", name, value)});
  print_table(std::move(table));
}

void print_versions(const std::vector<Agent>& agents) {
  constexpr std::size_t shown_max = 4;
  std::map<std::string, std::int64_t> counts;
  for (const Agent& agent : agents) ++counts[agent.report->software.empty() ? "unknown" : agent.report->software];
  std::vector<std::pair<std::string, std::int64_t>> commonest(counts.begin(), counts.end());
  std::ranges::stable_sort(commonest, std::greater{}, &std::pair<std::string, std::int64_t>::second);
  std::vector<std::string> parts;
  for (const auto& [version, count] : commonest)
    if (parts.size() < shown_max) parts.push_back(fmt::format("{} on {}", version, count_text(count)));
  if (counts.size() > shown_max) parts.push_back(fmt::format("{} more", counts.size() - shown_max));
  if (!parts.empty()) print_line(printable("Versions  " + joined(parts)));
}

Cells loss_head() { return {"FROM", "KIND", "EVENTS", "WHERE", "LATEST", "REASON"}; }

Cells loss_cells(const Loss& loss) {
  return {
      loss.name,    loss.is_gap() ? "Lost" : "Dead letter",      loss.events > 0 ? count_text(loss.events) : "Unknown",
      loss.subject, local_time_text(loss.last_ms).substr(0, 16), loss.explanation()};
}

bool may_hide_any_danger(const Alert& alert) {
  constexpr std::string_view kinds[] = {"watch",    "paused", "unreadable", "no_gateway", "partition_offline",
                                        "disk_full"};
  return std::ranges::count(kinds, std::string_view(alert.kind)) > 0;
}

// It finds nothing unless it runs on a broker's machine, with the right to read its directory.
std::vector<std::string> find_former_logs(const std::vector<Node>& nodes) {
  std::set<std::string> found;
  for (const Node& node : nodes)
    for (const std::string& folder : backup::replaced_in(node.directory)) found.insert(folder);
  return {found.begin(), found.end()};
}

// They go by themselves, so they are no alert.
void print_unerased(const std::vector<Topic>& topics) {
  std::vector<std::string> parts;
  for (const Topic& topic : topics)
    if (topic.unerased > 0) parts.push_back(fmt::format("{} of {}", plural(topic.unerased, "event"), topic.name));
  if (!parts.empty()) print_line("Expired   but still on a disk: at most " + first_of(parts));
}

void print_totals(const Snapshot& snapshot) {
  const Totals sum = totals_of(snapshot);
  print_line(fmt::format("\nSites     {} of {} online, {} in backlog", count_text(sum.online),
                         count_text(std::ssize(snapshot.agents)), plural(sum.backlog, "event")));
  print_versions(snapshot.agents);
  if (snapshot.watch.written_ms >= 0)
    print_line(fmt::format("Devices   {}, {} silent, {} with a low battery", count_text(sum.devices),
                           count_text(sum.silent_devices), count_text(sum.low_batteries)));
  print_line(fmt::format("Brokers   {} of {} online", std::ranges::count(snapshot.nodes, true, &Node::online),
                         snapshot.nodes.size()));
  print_line(fmt::format("Log       {} in {}, {}, {}", plural(sum.events, "event"), plural(sum.topics, "topic"),
                         size_text(sum.bytes), rate_text(sum.events_per_s)));
  print_unerased(snapshot.topics);
  print_line("Backup    " + snapshot.backups.text(snapshot.at_ms));
  for (const std::string& name : backup::lakes_without_copy("/"))
    print_line("          The lake " + name +
               " has no copy on another disk. Copy the backup folder away each day, or name another disk: "
               "sudo edgelog setup HOST --backup FOLDER");
  print_line(fmt::format("Groups    {}{} of lag, at most {}", lag_qualifier(snapshot.groups), plural(sum.lag, "event"),
                         duration_text(sum.lag_ms)));
  print_jobs(snapshot);
  std::int64_t uncounted = 0;
  for (const Loss& loss : snapshot.losses) uncounted += loss.uncounted;
  std::string lost = plural(sum.lost, "lost event");
  if (uncounted > 0) lost = (sum.lost > 0 ? lost + " and " : "") + plural(uncounted, "gap") + " of unknown size";
  print_line(fmt::format("Losses    {}, {}", lost, plural(sum.dead_letters, "dead letter")));
}

Error no_agent(const std::string& name) {
  return {Code::not_found, fmt::format("there is no agent \"{}\"; `edgelog agent list` shows all", name)};
}

void print_streams(const Report& report) {
  std::vector<Cells> table{{"STREAM", "STATE", "BACKLOG", "SIZE", "OLDEST EVENT", "RECEIVED", "SENT"}};
  for (const Stream& s : report.streams)
    table.push_back({s.topic, label(s.state), count_text(s.backlog), size_text(s.bytes),
                     age_text(s.oldest_ms, report.seen_ms), rate_text(s.received_per_s), rate_text(s.sent_per_s)});
  print_line("\nAt the last heartbeat:");
  print_table(std::move(table));
}

}  // namespace

Status status(Call& call) {
  const auto fails_from = class_named(call.text("fail-on", "later"));
  if (!fails_from || *fails_from == AlertClass::record)
    return Error{Code::invalid,
                 fmt::format("--fail-on: expected later, today or danger, got \"{}\"", call.text("fail-on"))};
  auto snapshot = TAKE(survey_with_jobs(call, {.sizes = true, .fleet = true}));
  add_recent_rates(call.cluster(), snapshot.topics, snapshot.at_ms);
  snapshot.former_logs = find_former_logs(snapshot.nodes);
  snapshot.alerts = alerts_of(snapshot);
  if (highest_class(snapshot) >= *fails_from || std::ranges::any_of(snapshot.alerts, may_hide_any_danger))
    call.exit_code = 1;
  if (call.has("fail-on") && snapshot.watch.written_ms < 0) {
    tell("Alarms are unknown: `edgelog watch` has never run, or this login may not read edgelog.watch.");
    call.exit_code = 1;
  }
  if (call.has("json")) return print_json([&](Document& out) { describe(out, snapshot); });
  print_attention(snapshot);
  print_totals(snapshot);
  print_refill(call, snapshot);
  print_coverage(snapshot);
  print_unusable_fields(call, snapshot);
  return Ok{};
}

Status agent_list(Call& call) {
  const auto snapshot = TAKE(call.survey({.fleet = true}));
  TRY(check_labels(call.texts("label"), snapshot.agents));
  const auto cells = [&](const Agent& a) -> Cells {
    return {a.name,
            label(a.state_name()),
            age_text(last_seen_ms(a), snapshot.at_ms),
            count_text(a.flow.backlog),
            age_text(a.flow.oldest_ms, a.report->seen_ms),
            rate_text(a.flow.sent_per_s),
            eta_text(a),
            count_text(a.lost),
            a.report->software.empty() ? "-" : a.report->software,
            health_text(a)};
  };
  return call.print_list(
      snapshot.agents, "-urgency",
      {"AGENT", "STATE", "LAST SEEN", "BACKLOG", "OLDEST EVENT", "SEND RATE", "ETA", "LOST", "VERSION", "HEALTH"},
      cells);
}

Status agent_describe(Call& call) {
  const auto snapshot = TAKE(call.survey({.fleet = true}));
  const Agent* agent = find_named(snapshot.agents, call.words[0]);
  if (!agent) return no_agent(call.words[0]);
  if (call.has("json")) return print_json([&](Document& out) { describe_fully(out, *agent, snapshot.losses); });
  print_agent(*agent);
  print_streams(*agent->report);
  std::vector<Cells> table{loss_head()};
  for (const Loss& loss : snapshot.losses)
    if (loss.of_agent() && loss.name == agent->name) table.push_back(loss_cells(loss));
  print_line(table.size() > 1 ? "" : "\nNo lost events, no dead letters.");
  if (table.size() > 1) print_table(std::move(table));
  return Ok{};
}

Status agent_forget(Call& call) {
  const std::string& name = call.words[0];
  const auto snapshot = TAKE(call.survey({.fleet = true}));
  const Agent* agent = find_named(snapshot.agents, name);
  const Agent never_connected{name, std::make_shared<const Report>(), AgentState::offline};
  if (!agent && snapshot.site_register && snapshot.site_register->present(name)) agent = &never_connected;
  if (!agent) return no_agent(name);
  if (agent->connected()) return Error{Code::locked, fmt::format("agent {} is online; stop it first", name)};
  auto change = TAKE(SiteChange::begin(call, snapshot));
  change.sites().release(*agent, snapshot.at_ms);
  change.tell_effects();
  if (agent->report->backlog > 0)
    tell(fmt::format("Its last heartbeat had a backlog of {}, which will count as lost.",
                     plural(agent->report->backlog, "event")));
  TRY(call.confirmed(fmt::format("No list or alert will show {} until it connects again. Its events stay.", name)));
  TRY(record_abandoned_backlog(call, snapshot, *agent));
  TRY(change.store("forgot agent " + name));
  if (agent == &never_connected) return call.done("Forgot agent " + name);
  Writer writer(call.cluster(), std::string(uplink::fleet_topic));
  TRY(writer.add(PartitionIndex{0}, as_bytes(name), std::nullopt));
  TRY(writer.flush());
  TRY(ensure_table(call.cluster(), std::string(fleet::sites_topic)));
  Writer sites(call.cluster(), std::string(fleet::sites_topic));
  for (const fleet::Kind kind : {fleet::Kind::report, fleet::Kind::order, fleet::Kind::upgrade, fleet::Kind::labels})
    TRY(sites.add(PartitionIndex{0}, as_bytes(fleet::key_of(kind, name)), std::nullopt));
  TRY(sites.add(PartitionIndex{0}, as_bytes(std::string(silence_prefix) + name), std::nullopt));
  TRY(sites.add(PartitionIndex{0}, as_bytes(fleet::key_of(fleet::Kind::forgotten, name)),
                as_bytes(fleet::forgotten_mark)));
  TRY(sites.flush());
  const Building* site = find_named(snapshot.buildings, agent->site());
  if (site && site->agent_names(false).size() == 1 && find_named(snapshot.sites, agent->site()))
    tell(fmt::format("Its devices stay listed until `edgelog device forget {}/`.", agent->site()));
  return call.done("Forgot agent " + name);
}

Status loss_list(Call& call) {
  if (call.has("site") || call.has("from") || call.has("to")) return site_losses(call);
  const auto snapshot = TAKE(call.survey({.fleet = true}));
  return call.print_list(snapshot.losses, "-latest", loss_head(), loss_cells);
}

}  // namespace edgelog::ops::cli
