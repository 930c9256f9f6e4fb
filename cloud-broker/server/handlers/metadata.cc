// Metadata (3), versions 0-13. All topics for null (v0: for an empty list), none for an empty one. A topic
// that is missing is made where the broker's auto_create_topics and the request allow it, and is answered
// once it is durable; else UNKNOWN_TOPIC_OR_PARTITION(3), by id UNKNOWN_TOPIC_ID(100), for an impossible
// name INVALID_TOPIC_EXCEPTION(17). A damaged partition has no leader: LEADER_NOT_AVAILABLE(5). Brokers
// that lack the client's listener are left out, and what they lead has LISTENER_NOT_FOUND(72).
#include "common/wire/metadata.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "common/wire/operator_configs.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using wire::MetadataResponse;

MetadataResponse::Topic describe(const World& world, const Context& context, const Topic& topic, bool with_operations) {
  MetadataResponse::Topic out;
  out.name = topic.name;
  out.topic_id = topic.id;
  out.is_internal = world.controller.is_internal(topic.name);
  if (with_operations) out.topic_authorized_operations = topic_operations;
  const std::vector<Member> members = world.cluster.members();
  const auto reachable = [&](NodeId node) {
    return std::any_of(members.begin(), members.end(), [&](const Member& each) { return each.node == node; });
  };
  const std::vector<Member> seen = members_seen_by(world, context);
  for (std::int32_t index = 0; index < topic.partitions; ++index) {
    MetadataResponse::Topic::Partition each;
    each.partition_index = PartitionIndex{index};
    const auto number = static_cast<std::size_t>(index);
    each.replica_nodes =
        number < topic.replicas.size() ? topic.replicas[number] : std::vector<NodeId>{world.settings.node};
    const Leader leader = world.cluster.leader({topic.id, each.partition_index});
    const bool led = leader.node.value() >= 0 && reachable(leader.node);
    each.leader_id = led ? leader.node : NodeId{-1};
    if (led) each.leader_epoch = leader.epoch;
    if (!led) each.error_code = ErrorCode::leader_not_available;
    if (led && std::ranges::count(seen, leader.node, &Member::node) == 0) {
      each.leader_id = NodeId{-1};
      each.error_code = context.version >= 6 ? ErrorCode::listener_not_found : ErrorCode::leader_not_available;
    }
    // A damaged partition of a broker that is alone has no leader, and nobody who has it.
    for (const NodeId node : each.replica_nodes) {
      const bool online = reachable(node) && (led || each.replica_nodes.size() > 1);
      if (!online) each.offline_replicas.push_back(node);
      const bool in_sync = online && world.cluster.in_sync({topic.id, each.partition_index}, node);
      if (in_sync && !is_added(topic, each.partition_index, node)) each.isr_nodes.push_back(node);
    }
    out.partitions.push_back(std::move(each));
  }
  return out;
}

struct Wanted {
  std::optional<std::string> name;
  Uuid id{};
  ErrorCode refused = ErrorCode::none;  // of its creation
  std::optional<MetadataResponse::Topic> answer =
      std::nullopt;  // as it was asked for: what comes later may not be durable
};

MetadataResponse::Topic answer(const World& world, const Context& context, const Wanted& wanted, bool with_operations) {
  const bool by_id = !wanted.name;
  const Topic* topic = by_id ? world.controller.find(wanted.id) : world.controller.find(*wanted.name);
  const bool refused = by_id && wanted.refused != ErrorCode::none;
  if (topic != nullptr && !refused) return describe(world, context, *topic, with_operations);
  MetadataResponse::Topic out;
  out.name = wanted.name;
  if (by_id) out.topic_id = wanted.id;
  if (!by_id) out.is_internal = world.controller.is_internal(*wanted.name);
  if (!by_id && with_operations) out.topic_authorized_operations = topic_operations;
  if (wanted.refused != ErrorCode::none) {
    out.error_code = wanted.refused;
  } else {
    out.error_code = by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
  }
  return out;
}

bool any_missing(const World& world, const std::vector<Wanted>& wanted) {
  return std::any_of(wanted.begin(), wanted.end(), [&](const Wanted& each) {
    return each.name && each.refused == ErrorCode::none && world.controller.find(*each.name) == nullptr;
  });
}

// Makes what is missing. The answer to a creation that was refused stands in `wanted`.
void create_missing(World& world, std::vector<Wanted>& wanted,
                    const std::shared_ptr<Collect<MetadataResponse>>& collected) {
  const Context& context = collected->context();
  for (Wanted& each : wanted) {
    if (!each.name || world.controller.find(*each.name) != nullptr) continue;
    if (*each.name == offsets_topic) {
      world.groups.when_ready(context.at, [](bool) {});
      continue;
    }
    MetadataDecision decision = world.tier->create_topic({*each.name, -1, -1, {}}, true, context.at.now);
    // The topic stays unknown, so that producers keep their records and ask again.
    if (decision.message.starts_with(wire::held_name_problem)) continue;
    collected->expect();
    world.trail->perform(context, std::move(decision), [&each, collected](ErrorCode error, const std::string&) {
      if (error != ErrorCode::topic_already_exists) each.refused = error;
      if (error != ErrorCode::none) each.answer.reset();
      collected->arrive();
    });
  }
}

// What is said of topics that are there. Held until it is durable.
void answer_known(World& world, std::vector<Wanted>& wanted,
                  const std::shared_ptr<Collect<MetadataResponse>>& collected, bool with_operations) {
  for (Wanted& each : wanted) {
    const Topic* const topic = each.name ? world.controller.find(*each.name) : world.controller.find(each.id);
    if (topic != nullptr) each.answer = answer(world, collected->context(), each, with_operations);
    const std::string name = topic != nullptr ? topic->name : each.name.value_or("");
    collected->expect();
    world.waits.when(world.metadata.partition(), world.metadata.told_from(name),
                     [collected, &each](CommitResult result) {
                       if (result != CommitResult::committed) {
                         MetadataResponse::Topic& unknown = each.answer.emplace();
                         unknown.name = each.name;
                         unknown.topic_id = each.id;
                         unknown.error_code = ErrorCode::leader_not_available;
                       }
                       collected->arrive();
                     });
  }
}

// librdkafka parses an answer into a buffer of four times its size. In version 9 that is too little for topics with
// short names and at most one partition, so each topic gets as many bytes as its id takes in later versions. The
// topics are counted last, because the client's rights add and remove some.
Context with_padding(Context context) {
  if (context.version == 9)
    context.amend<MetadataResponse>(
        [](MetadataResponse& response) { response.padding.resize(response.topics.size()); });
  return context;
}

}  // namespace

void handle_metadata(World& world, const Context& context, const wire::MetadataRequest& request) {
  const auto collected = collect<MetadataResponse>(world, with_padding(context));
  const auto wanted = std::make_shared<std::vector<Wanted>>();
  const bool all = !request.topics || (context.version == 0 && request.topics->empty());
  if (all) {
    for (const auto& [name, topic] : world.controller.topics()) wanted->push_back({name, topic.id});
  } else {
    std::set<std::pair<std::string_view, Uuid>> named;  // a topic is answered once, as in Kafka
    for (const auto& each : *request.topics) {
      if (!named.insert({each.name ? std::string_view(*each.name) : std::string_view(), each.topic_id}).second)
        continue;
      // An id goes before a name, and only 12 made ids a way to ask (KIP-516).
      const bool by_id = context.version >= 10 && (!each.name || each.topic_id != Uuid{});
      wanted->push_back({by_id ? std::nullopt : each.name, each.topic_id});
      if (by_id && context.version < 12) wanted->back().refused = ErrorCode::invalid_request;
      if (!by_id && each.name && refuse_topic_name(*each.name)) wanted->back().refused = ErrorCode::invalid_topic;
    }
  }
  collected->finish = [&world, wanted, all, &held = collected->context(),
                       with_operations = request.include_topic_authorized_operations,
                       cluster_too = request.include_cluster_authorized_operations](MetadataResponse& response) {
    const std::vector<Member> members = members_seen_by(world, held);
    for (const Member& each : members) response.brokers.push_back({each.node, each.host, each.port, {}});
    // Since 2.10, which brought version 13, librdkafka destroys a broker that is no longer listed. A transactional
    // producer that has cached it as a group's coordinator then waits for it without end.
    for (Member& lost : held.version >= 13 ? world.cluster.departed() : std::vector<Member>{})
      if (const auto each = seen_by(world, held, std::move(lost)))
        response.brokers.push_back({each->node, each->host, each->port, {}});
    response.cluster_id = world.store.identity().cluster_id;
    response.controller_id = controller_among(world, members);
    if (cluster_too) response.cluster_authorized_operations = cluster_operations;
    for (Wanted& each : *wanted) {
      MetadataResponse::Topic topic =
          each.answer ? std::move(*each.answer) : answer(world, held, each, with_operations);
      // In a list of all, what went meanwhile is left out.
      if (!all || topic.error_code == ErrorCode::none) response.topics.push_back(std::move(topic));
    }
  };
  const bool may_create = !all && request.allow_auto_topic_creation && world.settings.auto_create_topics;
  if (may_create && !controls(world) && any_missing(world, *wanted)) return world.forwarding.pass_on(context);
  if (may_create) create_missing(world, *wanted, collected);
  answer_known(world, *wanted, collected, request.include_topic_authorized_operations);
  collected->arrive();
}

}  // namespace edgelog::broker
