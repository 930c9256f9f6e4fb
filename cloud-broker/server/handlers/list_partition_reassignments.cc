// ListPartitionReassignments (46), version 0: the partitions that are moving, of all topics or of those that are named;
// what is not there is left out. `replicas` are the next ones, then those that leave. The controller serves it.
// Refuses: 31, 41, 42 (too many partitions).
#include "common/wire/list_partition_reassignments.h"

#include <utility>

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using ListMovesRequest = wire::ListPartitionReassignmentsRequest;
using ListMovesResponse = wire::ListPartitionReassignmentsResponse;

void describe(const Topic& topic, PartitionIndex index, ListMovesResponse::Topic& out) {
  const auto found = topic.moves.find(index);
  if (found == topic.moves.end()) return;
  const TopicRecord::Move& move = found->second;
  if (!move.under_way()) return;
  out.partitions.push_back(
      {index, topic.replicas[static_cast<std::size_t>(index.value())], move.adding, move.removing});
}

}  // namespace

void handle_list_partition_reassignments(World& world, const Context& context, const ListMovesRequest& request) {
  const auto collected = collect<ListMovesResponse>(world, context);
  ListMovesResponse& response = collected->response;
  const auto add = [&](const Topic& topic, const auto& indexes) {
    ListMovesResponse::Topic out{topic.name, {}};
    for (const PartitionIndex index : indexes) describe(topic, index, out);
    if (!out.partitions.empty()) response.topics.push_back(std::move(out));
  };
  std::size_t count = 0;
  for (const auto& wanted : request.topics.value_or(std::vector<ListMovesRequest::Topic>{})) {
    count += wanted.partition_indexes.size();
    if (count > response_partitions_max) {
      response = {};
      response.error_code = ErrorCode::invalid_request;
      response.error_message = "More partitions than one request may name.";
      return collected->arrive();
    }
    if (const Topic* const topic = world.controller.find(wanted.name)) add(*topic, wanted.partition_indexes);
  }
  if (!request.topics) {
    for (const auto& [name, topic] : world.controller.topics()) {
      std::vector<PartitionIndex> moved;
      for (const auto& [index, move] : topic.moves) moved.push_back(index);
      add(topic, moved);
    }
  }
  // What it says may not be durable yet.
  world.metadata.perform({}, context.at.wall, [collected](ErrorCode error, const std::string&) {
    if (error != ErrorCode::none) collected->response.error_code = ErrorCode::not_controller;
    collected->arrive();
  });
}

}  // namespace edgelog::broker
