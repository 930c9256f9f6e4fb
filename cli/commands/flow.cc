#include "cli/commands/flow.h"

#include <fmt/core.h>

#include "cli/commands/worker.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/names.h"
#include "ops/kafka/topics.h"
#include "ops/model/flow_graph.h"
#include "ops/model/site_effects.h"

namespace edgelog::ops::cli {
namespace {

// The column PART says that the neighbours of a step are topics, so those go by their bare names.
std::string neighbours_text(const FlowGraph& flow, const FlowPart& part, const std::vector<std::size_t>& indexes) {
  std::vector<std::string> names;
  for (const std::size_t index : indexes) {
    const FlowPart& other = flow.parts[index];
    const bool is_lookup = &indexes == &part.from && std::ranges::count(part.lookups, index) > 0;
    names.push_back((other.topics.size() == 1 ? other.name : other.title()) + (is_lookup ? " (lookup)" : ""));
  }
  return names.empty() ? "-" : first_of(names);
}

std::string flow_state_text(const FlowPart& part) {
  if (!part.fault.empty()) return "Fault";
  if (!part.stale_behind.empty()) return "May be stale";
  return part.warning.empty() ? "OK" : "Warning";
}

void print_flow_problems(const FlowGraph& flow) {
  bool any = false;
  for (const auto reason : {&FlowPart::fault, &FlowPart::warning})
    for (const FlowPart& part : flow.parts) {
      if ((part.*reason).empty()) continue;
      print_line(printable(
          fmt::format("{}: {}: {}", reason == &FlowPart::fault ? "Fault" : "Warning", part.title(), part.*reason)));
      any = true;
    }
  if (any) print_line("");
}

void print_flow(const FlowGraph& flow) {
  print_flow_problems(flow);
  std::vector<Cells> table{{"PART", "STATE", "RATE", "LAG", "FROM", "TO", "DETAIL"}};
  for (const FlowPart& part : flow.parts)
    table.push_back({part.title(), flow_state_text(part), rate_text(part.events_per_s), count_text(part.lag),
                     neighbours_text(flow, part, part.from), neighbours_text(flow, part, part.to),
                     part.topics.size() > 1 ? first_of(part.topics) : part.detail});
  print_table(std::move(table));
  if (!flow.unconnected.empty())
    tell(printable(fmt::format("No known part writes or reads {}: {}.", plural(std::ssize(flow.unconnected), "topic"),
                               first_of(flow.unconnected))));
  if (flow.omitted > 0)
    tell(fmt::format("{} left out; `edgelog group list` shows all groups.", plural(flow.omitted, "more part")));
}

Status show_flow(Call& call) {
  auto snapshot = TAKE(survey_with_jobs(call, {.sizes = true, .fleet = true}));
  add_recent_rates(call.cluster(), snapshot.topics, snapshot.at_ms);
  const FlowGraph flow = flow_of(snapshot);
  for (const std::string& worker : snapshot.silent_workers) tell(printable("edgelog: no status from " + worker));
  const bool has_fault = std::ranges::any_of(flow.parts, [](const FlowPart& part) { return !part.fault.empty(); });
  if (has_fault || !snapshot.silent_workers.empty()) call.exit_code = 1;
  if (call.has("json")) return print_json([&](Document& out) { describe(out, flow); });
  print_flow(flow);
  return Ok{};
}

Result<std::vector<std::string>> declared_outputs(const Call& call) {
  if (!call.has("writes") && !call.has("must-run"))
    return Error{Code::invalid,
                 "expected --writes with the topics that this group's service writes, or --must-run if it writes none"};
  std::set<std::string> topics;
  for (const std::string& list : call.texts("writes"))
    for (const std::string& topic : text::split(list, ',')) topics.emplace(text::trim(topic));
  for (const std::string& topic : topics)
    if (!uplink::valid_event_topic(topic))
      return Error{
          Code::invalid,
          fmt::format("--writes: expected whole names of your topics, separated by commas, got \"{}\"", topic)};
  if (topics.size() > service_outputs_max)
    return Error{Code::invalid, fmt::format("--writes: expected at most {} topics", service_outputs_max)};
  return std::vector(topics.begin(), topics.end());
}

// The service may start later, so a name that the log lacks is no error.
void warn_of_unknown_names(Cluster& cluster, const std::string& group, const std::vector<std::string>& topics) {
  for (const std::string& topic : topics)
    if (!cluster.topic(topic)) tell(fmt::format("edgelog: warning: there is no topic {} yet", topic));
  if (const auto found = read_group(cluster, group); !found && found.error().code == Code::not_found)
    tell(printable(
        fmt::format("edgelog: warning: there is no group {} yet; the name must be the service's group.id", group)));
}

Status group_set(Call& call) {
  const std::string& group = call.words[0];
  if (group.empty()) return Error{Code::invalid, "expected the name of a consumer group"};
  const auto topics = TAKE(declared_outputs(call));
  TRY(call.connect());
  if (topics.empty() && !call.has("must-run")) {
    TRY(put_worker_record(call.cluster(), service_key(group), std::nullopt));
    return call.done(fmt::format("The flow shows no output of group {}, and it may stop without an alert.", group));
  }
  warn_of_unknown_names(call.cluster(), group, topics);
  TRY(put_worker_record(call.cluster(), service_key(group), encode_outputs(topics)));
  if (topics.empty()) return call.done(fmt::format("Group {} is a service that must run, and writes no topic.", group));
  return call.done(fmt::format("The flow shows that group {} writes {}.", group, joined(topics)));
}

}  // namespace

// clang-format off
std::vector<Command> flow_commands() {
  return {
    {"flow", "", "Show how data flows from the sites to your databases; exit code 1 for a fault", show_flow,
     {workers_flag}, {"", "--json | jq '.parts[] | select(.state == \"fault\")'"}},
    {"group set", "GROUP", "Declare a group as a service that must run, and which topics it writes", group_set,
     {{"writes", "TOPIC,...", "all of its outputs; '' removes the declaration"},
      {"must-run", "", "instead of --writes, for a service that writes no topic"}},
     {"occupancy-service --writes occupancy", "billing --must-run"}},
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
