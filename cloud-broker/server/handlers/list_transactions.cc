// ListTransactions (66), versions 0-1: the ids that this broker coordinates and that pass all filters.
// Refuses with 14 or 15 while the list would be incomplete: Flink aborts only the transactions that it finds here.
#include "common/wire/list_transactions.h"

#include <set>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

struct TransactionFilter {
  std::set<std::string_view> states;
  std::set<ProducerId> producers;
  std::int64_t duration_ms = -1;

  bool passes(const transaction::State& state, WallMillis wall) const {
    return (states.empty() || states.contains(transaction::phase_name(state.phase))) &&
           (producers.empty() || producers.contains(state.producer.id)) &&
           (duration_ms < 0 || wall.value() - state.started.value() > duration_ms);
  }
};

bool led_elsewhere(const World& world, PartitionIndex index) {
  const NodeId leader = world.cluster.leader({wire::transaction_topic_id, index}).node;
  return leader.value() >= 0 && leader != world.settings.node;
}

}  // namespace

void handle_list_transactions(World& world, const Context& context, const wire::ListTransactionsRequest& request) {
  wire::ListTransactionsResponse response;
  const TransactionFilter filter{{request.state_filters.begin(), request.state_filters.end()},
                                 {request.producer_id_filters.begin(), request.producer_id_filters.end()},
                                 request.duration_filter_ms};
  for (const std::string_view name : filter.states)
    if (!transaction::is_phase_name(name)) response.unknown_state_filters.emplace_back(name);
  for (std::int32_t index = 0; index < transaction_partitions && world.transactions->enabled(); ++index) {
    if (led_elsewhere(world, PartitionIndex{index})) continue;
    const auto [error, driver] = world.transactions->find(PartitionIndex{index});
    if (driver == nullptr) {
      response.error_code = error == ErrorCode::not_coordinator ? ErrorCode::coordinator_load_in_progress : error;
      response.transactions.clear();
      break;
    }
    for (const auto& [id, entry] : driver->coordinator().entries()) {
      if (!filter.passes(entry.state, context.at.wall)) continue;
      response.transactions.push_back(
          {id, entry.state.producer.id, std::string(transaction::phase_name(entry.state.phase))});
    }
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
