#include "ops/kafka/brokers.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/config/quantity.h"
#include "common/text/strings.h"
#include "common/wire/describe_configs.h"
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/operator_configs.h"
#include "common/wire/upkeep_states.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

constexpr std::int8_t broker_resource_type = 4;
constexpr const char* needs_edgelog = "this needs edgelog's own brokers";

using BrokerStates = std::map<std::string, std::string, std::less<>>;

Result<BrokerStates> ask_states(Cluster& cluster, NodeId node, const std::vector<std::string_view>& names) {
  wire::DescribeConfigsRequest request;
  request.resources.push_back({broker_resource_type, node == Cluster::any_node ? "" : std::to_string(node.value()),
                               std::vector<std::string>(names.begin(), names.end())});
  const auto response = TAKE(cluster.ask<wire::DescribeConfigsResponse>(node, request));
  BrokerStates states;
  for (const auto& resource : response.results) {
    TRY(check(resource.error_code, fmt::format("broker {}", node.value()), resource.error_message));
    for (const auto& entry : resource.configs) states[entry.name] = entry.value.value_or("");
  }
  if (!std::ranges::all_of(names, [&](std::string_view name) { return states.contains(name); }))
    return Error{Code::unsupported, fmt::format("broker {}: {}", node.value(), needs_edgelog)};
  return states;
}

// Of a list such as "doors:12,lifts:3".
std::vector<std::pair<std::string, std::string>> listed_pairs(std::string_view list) {
  std::vector<std::pair<std::string, std::string>> pairs;
  while (!list.empty()) {
    std::string_view item = text::take_until(list, ',');
    const std::string_view name = text::take_until(item, ':');
    pairs.emplace_back(name, item);
  }
  return pairs;
}

std::int64_t state_number(const std::string& text) {
  const auto number = config::parse_integer(text);
  return number && *number >= 0 && *number < INT64_MAX / 1000 ? *number : unknown;
}

std::map<NodeId, std::string> parse_memberships(std::string_view list) {
  std::map<NodeId, std::string> all;
  for (auto& [node, word] : listed_pairs(list))
    if (const std::int64_t number = state_number(node); number >= 0 && number <= INT32_MAX)
      all[NodeId{static_cast<std::int32_t>(number)}] = std::move(word);
  return all;
}

void add_memberships(const std::map<NodeId, std::string>& all, std::vector<Node>& nodes) {
  for (const auto& [id, word] : all) {
    if (word == "removed") continue;
    auto node = std::ranges::lower_bound(nodes, id, {}, &Node::id);
    if (node == nodes.end() || node->id != id) node = nodes.insert(node, Node{id});
    node->membership = word;
  }
}

void add_tier_sizes(std::string_view list, std::vector<Topic>& topics) {
  for (const auto& [name, figures] : listed_pairs(list)) {
    Topic* const topic = find_named(topics, name);
    const std::vector<std::string> words = text::split(figures, ':');
    if (topic == nullptr || words.size() < 4) continue;
    add_known(topic->tier.bytes, state_number(words[0]));
    add_known(topic->tier.stored_bytes, state_number(words[1]));
    add_known(topic->tier.pending_bytes, state_number(words[2]));
    topic->tier.pending_ms = std::max(topic->tier.pending_ms, 1000 * state_number(words[3]));
  }
}

void add_upkeep(Cluster& cluster, Node& node, std::vector<Topic>& topics) {
  const auto states =
      ask_states(cluster, node.id, {wire::restored_state, wire::expiring_groups_state, wire::unerased_state});
  if (!states) return;  // Earlier versions do not tell them.
  node.restored_ms = state_number(states->find(wire::restored_state)->second);
  for (const auto& [name, left_ms] : listed_pairs(states->find(wire::expiring_groups_state)->second))
    node.expiring_groups.emplace_back(text::percent_decoded(name), state_number(left_ms));
  for (const auto& [name, events] : listed_pairs(states->find(wire::unerased_state)->second))
    if (Topic* const topic = find_named(topics, name)) add_known(topic->unerased, state_number(events));
}

Status perform_action(Cluster& cluster, std::string_view name, const std::string& value, bool validate_only = false) {
  TRY(ask_action(cluster, name, value, validate_only));
  return Ok{};
}

}  // namespace

Result<std::string> broker_state(Cluster& cluster, NodeId node, std::string_view name) {
  const auto states = TAKE(ask_states(cluster, node, {name}));
  return states.find(name)->second;
}

Result<ActionAnswer> ask_action(Cluster& cluster, std::string_view name, const std::string& value, bool validate_only) {
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({broker_resource_type, "", {{std::string(name), 0, value}}});
  request.validate_only = validate_only;
  const bool may_go_on =
      name == wire::undelete_action || name == wire::purge_action || value == wire::take_over_preview;
  ActionAnswer answer;
  const auto attempt = [&]() -> Status {
    // Apache Kafka would store the action as a setting.
    if (const auto known = memberships(cluster); !known) return known.error();
    const auto response = TAKE(cluster.ask<wire::IncrementalAlterConfigsResponse>(cluster.controller(), request));
    for (const auto& result : response.topics) {
      answer = {result.error_message.value_or(""),
                may_go_on && result.error_code == wire::ErrorCode::request_timed_out};
      if (result.error_code == wire::ErrorCode::policy_violation)
        return Error{Code::io, "nothing was changed. " + answer.message};
      // Repeating it would begin the work again, and hide the failure.
      if (name == wire::undelete_action && result.error_code == wire::ErrorCode::kafka_storage_error)
        return Error{Code::io, answer.message};
      if (!answer.goes_on) TRY(check(result.error_code, "the controller", result.error_message));
    }
    return Ok{};
  };
  TRY(cluster.retrying(attempt));
  return answer;
}

std::int64_t last_restore_ms(Cluster& cluster, const std::vector<Node>& nodes) {
  std::int64_t at_ms = unknown;
  for (const Node& node : nodes) {
    if (!node.online) continue;
    const auto told = ask_states(cluster, node.id, {wire::last_restore_state});
    at_ms = std::max(at_ms, told ? state_number(told->find(wire::last_restore_state)->second) : node.restored_ms);
  }
  return at_ms;
}

bool has_open_port(Cluster& cluster, NodeId node) {
  const auto state = broker_state(cluster, node, wire::open_port_state);
  return state && *state == "true";
}

Status add_broker_states(Cluster& cluster, std::vector<Node>& nodes, std::vector<Topic>& topics) {
  Status status = Ok{};
  std::map<NodeId, std::string> members;
  for (Node& node : nodes) {
    if (!node.online) continue;
    auto states = ask_states(cluster, node.id,
                             {wire::disk_seconds_state, wire::overdue_state, wire::brokers_state, wire::limits_state,
                              wire::tier_state, wire::tier_problem_state});
    if (!states) {
      status = states.error();
      continue;
    }
    node.limits = states->find(wire::limits_state)->second;
    if (const std::int64_t left = state_number(states->find(wire::disk_seconds_state)->second); left >= 0)
      node.disk_full_in_ms = 1000 * left;
    for (const auto& [name, events] : listed_pairs(states->find(wire::overdue_state)->second))
      if (Topic* const topic = find_named(topics, name)) add_known(topic->overdue, state_number(events));
    add_tier_sizes(states->find(wire::tier_state)->second, topics);
    node.bucket_problem = text::split(states->find(wire::tier_problem_state)->second, '\n');
    if (const auto problem = broker_state(cluster, node.id, wire::audit_problem_state)) node.audit_problem = *problem;
    add_upkeep(cluster, node, topics);
    if (members.empty() || node.id == cluster.controller())
      members = parse_memberships(states->find(wire::brokers_state)->second);
  }
  add_memberships(members, nodes);
  return status;
}

Result<std::map<NodeId, std::string>> memberships(Cluster& cluster) {
  if (cluster.controller() == Cluster::any_node) return Error{Code::timeout, "the cluster has no controller now"};
  const auto states = TAKE(ask_states(cluster, cluster.controller(), {wire::brokers_state}));
  return parse_memberships(states.begin()->second);
}

Status remove_brokers(Cluster& cluster, const std::vector<NodeId>& nodes, bool validate_only) {
  return perform_action(cluster, wire::remove_action, nodes_text(nodes), validate_only);
}

Status readmit_brokers(Cluster& cluster, const std::vector<NodeId>& nodes) {
  return perform_action(cluster, wire::readmit_action, nodes_text(nodes));
}

Status count_skipped_time(Cluster& cluster) { return perform_action(cluster, wire::expire_action, "overdue"); }

}  // namespace edgelog::ops
