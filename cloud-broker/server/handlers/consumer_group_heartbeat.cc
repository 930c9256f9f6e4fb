// ConsumerGroupHeartbeat (68), versions 0-1, answered once what it tells is durable. cloud-broker/group has the rules.
// In version 0 the coordinator may choose the member's id. The first join of a cluster enables the feature.
// Refuses: 30, 29, 42, 112, 128, 25, 110, 111, 82, 81, 69 (the members are no consumers), 35 (a broker is too old), 15,
// 16, and 14, also while it cannot join members of the classic protocol.
#include "common/wire/consumer_group_heartbeat.h"

#include "cloud-broker/server/client_limits.h"
#include "cloud-broker/server/consumer_service.h"
#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

group::ConsumerRequest consumer_request(const Context& context, const wire::ConsumerGroupHeartbeatRequest& request) {
  const Caller& caller = *context.caller;
  group::ConsumerRequest out{.group = request.group_id,
                             .member_id = request.member_id,
                             .epoch = request.member_epoch,
                             .instance_id = request.instance_id,
                             .rack = request.rack_id,
                             .topics = request.subscribed_topic_names,
                             .pattern = request.subscribed_topic_regex,
                             .assignor = request.server_assignor,
                             .client_id = context.client_id,
                             .client_host = caller.host,
                             .reader = reader_of(caller)};
  if (request.rebalance_timeout_ms.value() >= 0) out.rebalance_timeout_ms = request.rebalance_timeout_ms.value();
  if (!request.topic_partitions) return out;
  group::Partitions& owned = out.owned.emplace();
  for (const auto& topic : *request.topic_partitions)
    for (const PartitionIndex index : topic.partitions) owned.insert({topic.topic_id, index});
  return out;
}

wire::ConsumerGroupHeartbeatResponse consumer_response(const group::ConsumerResponse& response) {
  wire::ConsumerGroupHeartbeatResponse out;
  out.error_code = response.error;
  out.error_message = text_or_null(response.message);
  out.member_id = response.member_id;
  out.member_epoch = response.epoch;
  out.heartbeat_interval_ms = wire::Millis{static_cast<std::int32_t>(to_millis(response.heartbeat_interval))};
  if (!response.assignment) return out;
  auto& topics = out.assignment.emplace().topic_partitions;
  for (const auto& [topic, index] : *response.assignment) {
    if (topics.empty() || topics.back().topic_id != topic) topics.push_back({topic, {}});
    topics.back().partitions.push_back(index);
  }
  return out;
}

}  // namespace

void handle_consumer_group_heartbeat(World& world, const Context& context,
                                     const wire::ConsumerGroupHeartbeatRequest& request) {
  const ConsumerService::Done answer = [&world, kept = without_frame(context)](const group::ConsumerResponse& told) {
    wire::ConsumerGroupHeartbeatResponse response = consumer_response(told);
    world.replies.send(kept, response);
  };
  if (context.version >= 1 && request.member_id.empty())
    return answer({wire::ErrorCode::invalid_request, "The member id is empty."});
  if (request.topic_partitions) {
    std::size_t owned = 0;
    for (const auto& topic : *request.topic_partitions) owned += topic.partitions.size();
    if (owned > response_partitions_max) return answer({wire::ErrorCode::invalid_request, "Too many partitions."});
  }
  const group::ConsumerRequest heartbeat = consumer_request(context, request);
  if (const auto refusal = group::refuse_malformed(heartbeat)) return answer(*refusal);
  if (const Status valid = heartbeat.pattern ? check_topic_pattern(*heartbeat.pattern) : Ok{}; !valid)
    return answer({wire::ErrorCode::invalid_regular_expression, valid.error().what});
  const bool joins = heartbeat.epoch == group::joining_epoch;
  if (joins && !world.consumers->admits_joins(context, answer)) return;
  world.groups.when_ready(context.at, [&](bool ready) {
    if (!ready) return answer({wire::ErrorCode::coordinator_not_available});
    const wire::ErrorCode error =
        joins ? world.limits->refuse_group(context, heartbeat.group) : world.groups.refusal(heartbeat.group);
    if (error != wire::ErrorCode::none) return answer({error});
    world.consumers->heartbeat(context, heartbeat, answer);
  });
}

}  // namespace edgelog::broker
