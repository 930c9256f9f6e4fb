// edgelog broker.
#include <fmt/core.h>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/lake/leaving.h"
#include "common/config/quantity.h"
#include "ops/kafka/brokers.h"
#include "ops/kafka/topics.h"
#include "ops/model/drain.h"

namespace edgelog::ops::cli {
namespace {

constexpr Duration removal_poll = milliseconds(500);
constexpr Duration removal_report = seconds(10);  // also without a terminal

Result<std::vector<NodeId>> named_brokers(const Call& call) {
  std::vector<NodeId> nodes;
  for (const std::string& word : call.words) {
    const auto number = config::parse_integer(word);
    if (!number || *number < 0 || *number > INT32_MAX)
      return Error{Code::invalid,
                   fmt::format("expected the number of a broker, as in `edgelog broker list`, got \"{}\"", word)};
    const NodeId node{static_cast<std::int32_t>(*number)};
    if (std::ranges::count(nodes, node) == 0) nodes.push_back(node);
  }
  return nodes;
}

std::string brokers_text(const std::vector<NodeId>& nodes) {
  return (nodes.size() == 1 ? "broker " : "brokers ") + nodes_text(nodes);
}

// A broker that fills up on the way would stop following all of its partitions.
Status check_space(const Drain& drain, const std::vector<Node>& nodes) {
  constexpr std::int64_t spare_bytes = 64 << 20;
  for (const Node& node : nodes) {
    const auto arrives = drain.arrives.find(node.id);
    if (arrives == drain.arrives.end() || arrives->second == 0 || node.disk_free_bytes < 0) continue;
    const std::int64_t needed = arrives->second + arrives->second / 10 + spare_bytes;
    if (node.disk_free_bytes < needed)
      return Error{Code::io,
                   fmt::format("nothing was changed. Broker {} has {} free, and needs {} for the replicas that it "
                               "would get. Add space, or shorten a retention.",
                               node.id.value(), size_text(node.disk_free_bytes), size_text(needed))};
  }
  return Ok{};
}

std::string consequence_text(const Drain& drain, const std::vector<NodeId>& leavers) {
  std::int64_t bytes = 0;
  for (const auto& [node, arrives] : drain.arrives) bytes += arrives;
  const std::string fewer =
      drain.fewer_replicas > 0 ? fmt::format(" {} will have fewer replicas.", plural(drain.fewer_replicas, "partition"))
                               : "";
  return fmt::format("This removes {} from the cluster, with {}, and copies {} to the others.{}", brokers_text(leavers),
                     plural(drain.replicas, "replica"), size_text(bytes), fewer);
}

std::string progress_text(Cluster& cluster, const std::map<NodeId, std::string>& members,
                          const std::vector<NodeId>& leavers) {
  std::string text = fmt::format("Removing {}: {} left", brokers_text(leavers),
                                 plural(drain_of({}, cluster.topics(), leavers).replicas, "replica"));
  for (const auto& [node, word] : members)
    if (word == "member" && !cluster.brokers().contains(node))
      text += fmt::format("; broker {} is unreachable: start it", node.value());
  return text;
}

Status await_removal(Cluster& cluster, const std::vector<NodeId>& leavers) {
  for (Instant report_at = io::boottime_now() + removal_report;; cluster.pause(removal_poll)) {
    std::map<NodeId, std::string> members;
    const Status asked = cluster.retrying([&]() -> Status {
      TRY(cluster.refresh());
      auto told = TAKE(memberships(cluster));
      members = std::move(told);
      return Ok{};
    });
    if (!asked)
      return Error{asked.error().code, asked.error().what + "; the removal goes on, and this command can be repeated"};
    if (std::ranges::all_of(leavers, [&](NodeId node) { return members[node] == "removed"; })) return Ok{};
    if (std::ranges::any_of(leavers, [&](NodeId node) { return members[node] == "member"; }))
      return Error{Code::closed, "the removal was cancelled meanwhile"};
    show_progress(progress_text(cluster, members, leavers));
    if (io::boottime_now() < report_at) continue;
    report_at = io::boottime_now() + removal_report;
    tell(progress_text(cluster, members, leavers));
  }
}

}  // namespace

Status broker_list(Call& call) {
  const auto snapshot = TAKE(call.survey({.sizes = true}));
  std::vector<Cells> table{{"BROKER", "ADDRESS", "STATE", "LEADS", "REPLICAS", "SIZE", "FREE", "FULL IN"}};
  for (const Node& node : snapshot.nodes) {
    const std::string state = node.membership == "leaving" ? "leaving" : node.online ? "online" : "offline";
    if (call.has("json")) TRY(print_json([&](Document& out) { describe(out, node); }));
    table.push_back({std::to_string(node.id.value()), node.address, label(state), count_text(node.leaders),
                     count_text(node.replicas), size_text(node.log_bytes), size_text(node.disk_free_bytes),
                     duration_text(node.disk_full_in_ms)});
  }
  if (!call.has("json")) print_table(std::move(table));
  return Ok{};
}

Status broker_remove(Call& call) {
  const auto leavers = TAKE(named_brokers(call));
  const auto snapshot = TAKE(call.survey({.sizes = true}));
  TRY(remove_brokers(call.cluster(), leavers, true));
  const auto begins = [&](const Node& node) {
    return node.membership == "member" && std::ranges::count(leavers, node.id) > 0;
  };
  const Drain drain = drain_of(snapshot.nodes, snapshot.topics, leavers);
  const bool begun = std::ranges::none_of(snapshot.nodes, begins);
  if (!begun) TRY(check_space(drain, snapshot.nodes));
  const auto lakes = TAKE(LeavingLakes::read(call.cluster(), leavers));
  const std::string consequence = consequence_text(drain, leavers) + printable(lakes.losses_text());
  if (call.has("dry-run")) return call.done(consequence + " Nothing was changed.");
  if (!begun || !lakes.losses_text().empty()) TRY(call.confirmed(consequence));
  if (call.has("yes") && !lakes.losses_text().empty()) tell("edgelog: warning:" + printable(lakes.losses_text()));
  TRY(remove_brokers(call.cluster(), leavers, false));
  TRY(await_removal(call.cluster(), leavers));
  TRY(lakes.withdraw(call.cluster()));
  return call.done(
      fmt::format("Removed {0}. Next: stop {0}, and shorten `cluster` on the others.", brokers_text(leavers)),
      {{"replicas", drain.replicas}});
}

Status broker_readmit(Call& call) {
  const auto nodes = TAKE(named_brokers(call));
  TRY(call.connect());
  TRY(readmit_brokers(call.cluster(), nodes));
  TRY(readmit_lakes(call.cluster(), nodes));
  return call.done(fmt::format("Readmitted {}. Replicas that have moved stay where they are.", brokers_text(nodes)));
}

}  // namespace edgelog::ops::cli
