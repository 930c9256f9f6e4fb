// AlterPartitionReassignments (45), versions 0-1: says which brokers shall keep a partition, or stops its move. The
// controller serves it, and answers once that is durable; the partition's leader then does it
// (controller/reassignment.h).
// Refuses the request: 31, 41, 42 (too many partitions). Per partition: 3, 5 (its first leader is not elected yet), 38
// (the factor would change), 39 (no broker, a broker twice or one that does not exist), 85 (nothing to be stopped).
#include "common/wire/alter_partition_reassignments.h"

#include <utility>

#include "cloud-broker/server/audit_trail.h"
#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using ReassignRequest = wire::AlterPartitionReassignmentsRequest;
using ReassignResponse = wire::AlterPartitionReassignmentsResponse;

Refusal validate_reassignment(const World& world, const ReassignRequest& request, const std::string& name,
                              const ReassignRequest::Topic::Partition& wanted,
                              std::optional<TopicRecord::Value>& topic) {
  if (!topic) return {ErrorCode::unknown_topic_or_partition, "Unable to find a topic named " + name + "."};
  const PartitionIndex index = wanted.partition_index;
  if (index.value() < 0 || index.value() >= topic->partitions)
    return {ErrorCode::unknown_topic_or_partition,
            "Unable to find partition " + name + ":" + std::to_string(index.value()) + "."};
  const bool led = world.cluster.leader({topic->id, index}).node.value() >= 0;
  return reassign(*topic, {index, wanted.replicas, request.allow_replication_factor_change, led}, brokers_of(world));
}

std::size_t count_partitions(const ReassignRequest& request) {
  std::size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  return count;
}

}  // namespace

void handle_alter_partition_reassignments(World& world, const Context& context, const ReassignRequest& request) {
  const auto collected = collect<ReassignResponse>(world, context);
  ReassignResponse& response = collected->response;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  if (count_partitions(request) > response_partitions_max) {
    response.error_code = ErrorCode::invalid_request;
    response.error_message = "More partitions than one request may move.";
    return collected->arrive();
  }
  for (const auto& wanted : request.topics) {
    const Topic* const topic = world.controller.find(wanted.name);
    std::optional<TopicRecord::Value> next;
    if (topic != nullptr) next = *topic;
    ReassignResponse::Topic& answer = response.responses.emplace_back();
    answer.name = wanted.name;
    for (const auto& partition : wanted.partitions) {
      Refusal refusal = validate_reassignment(world, request, wanted.name, partition, next);
      answer.partitions.push_back({partition.partition_index, refusal.error, text_or_null(std::move(refusal.message))});
    }
    MetadataDecision decision;
    if (next && *next != *topic) decision.record = TopicRecord{wanted.name, std::move(next)};
    collected->expect();
    world.trail->perform(context, std::move(decision), [collected](ErrorCode error, const std::string&) {
      // Whether it is so is for the next controller to say.
      if (error != ErrorCode::none) collected->response.error_code = ErrorCode::not_controller;
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
