// FindCoordinator (10), versions 0-6; several keys from 4. The coordinator is the leader of the key's partition of
// `__consumer_offsets` or `__transaction_state`. The first request for a kind of key creates its topic.
// Refuses: 30, 53, 42 (unknown kind of key), 15 (no leader, or transactions cannot be enabled yet).
#include "common/wire/find_coordinator.h"

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/transactions/transaction_service.h"

namespace edgelog::broker {

namespace {

using wire::ErrorCode;
using Coordinator = wire::FindCoordinatorResponse::Coordinator;

enum KeyType : std::int8_t { group_key = 0, transaction_key = 1 };

Coordinator find_one(const World& world, const Context& context, const std::string& key, std::int8_t type, bool ready) {
  Coordinator out;
  out.key = key;
  out.node_id = NodeId{-1};
  out.port = -1;
  const bool of_group = type == group_key;
  if (!of_group && type != transaction_key) {
    out.error_code = ErrorCode::invalid_request;
    out.error_message = "Unknown key type.";
  } else if (!ready) {
    if (!of_group) out.error_message = text_or_null(world.transactions->obstacle());
    out.error_code = ErrorCode::coordinator_not_available;
  } else {
    const PartitionId partition = of_group ? world.groups.partition_of(key) : TransactionService::partition_of(key);
    const ErrorCode refusal = of_group ? world.groups.refusal(key) : world.transactions->find(key).error;
    const auto member = seen_by(world, context, world.cluster.member(world.cluster.leader(partition).node));
    if (!member || refusal == ErrorCode::coordinator_not_available) {
      out.error_code = ErrorCode::coordinator_not_available;
      return out;
    }
    out.node_id = member->node;
    out.host = member->host;
    out.port = member->port;
  }
  return out;
}

}  // namespace

void handle_find_coordinator(World& world, const Context& context, const wire::FindCoordinatorRequest& request) {
  const auto answer = [&](bool ready) {
    wire::FindCoordinatorResponse response;
    if (context.version >= 4) {
      for (const auto& key : request.coordinator_keys) {
        response.coordinators.push_back(find_one(world, context, key, request.key_type, ready));
      }
      response.node_id = NodeId{-1};
    } else {
      Coordinator only = find_one(world, context, request.key, request.key_type, ready);
      response.error_code = only.error_code;
      response.error_message = only.error_message;
      response.node_id = only.node_id;
      response.host = only.host;
      response.port = only.port;
    }
    world.replies.send(context, response);
  };
  if (request.key_type == transaction_key && !world.transactions->enabled()) {
    // An older controller would answer with an error that clients take as final.
    if (!controls(world))
      return world.transactions->controller_is_current(context.at) ? world.forwarding.pass_on(context) : answer(false);
    world.groups.when_ready(context.at, [&](bool ready) {  // AddOffsetsToTxn needs that topic
      if (ready) world.transactions->enable(context.at);
    });
    return answer(world.transactions->enabled());
  }
  if (request.key_type != group_key) return answer(true);
  if (world.controller.find(offsets_topic) == nullptr && !controls(world)) return world.forwarding.pass_on(context);
  world.groups.when_ready(context.at, answer);
}

}  // namespace edgelog::broker
