// DescribeTransactions (65), version 0, answered once what it shows is committed.
// Refuses per id: 53, 14, 15, 16, 105 (unknown), and 42 if it is empty or the response is full.
#include "common/wire/describe_transactions.h"

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

using DescribedTransaction = wire::DescribeTransactionsResponse::Transaction;

void describe_transaction(const World& world, const transaction::State& state, DescribedTransaction& out) {
  out.state = transaction::phase_name(state.phase);
  out.timeout_ms = wire::Millis{state.timeout_ms};
  out.start_time_ms = state.started.value();
  out.producer_id = state.producer.id;
  out.producer_epoch = state.producer.epoch;
  for (const transaction::Participant& each : state.partitions) {
    const Topic* const topic = world.controller.find(each.topic);
    if (topic == nullptr) continue;
    if (out.topics.empty() || out.topics.back().name != topic->name) out.topics.push_back({topic->name, {}});
    out.topics.back().partitions.push_back(each.index);
  }
}

TransactionService::Found find_to_describe(World& world, const std::string& id) {
  if (id.empty()) return {ErrorCode::invalid_request};
  return world.transactions->find(id);
}

}  // namespace

void handle_describe_transactions(World& world, const Context& context,
                                  const wire::DescribeTransactionsRequest& request) {
  if (request.transactional_ids.size() > response_partitions_max) return world.replies.close(context);
  const auto collected = collect<wire::DescribeTransactionsResponse>(world, context);
  auto& all = collected->response.transactions;
  all.reserve(request.transactional_ids.size());  // callbacks refer to the elements
  std::size_t partitions = 0;
  for (const std::string& id : request.transactional_ids) {
    DescribedTransaction& out = all.emplace_back();
    out.transactional_id = id;
    const bool full = all.size() > response_resources_max || partitions > response_partitions_max;
    const auto [error, driver] = find_to_describe(world, id);
    out.error_code = full ? ErrorCode::invalid_request : error;
    if (out.error_code != ErrorCode::none) continue;
    if (const transaction::State* const state = driver->state(id)) {
      describe_transaction(world, *state, out);
      partitions += state->partitions.size();
    } else {
      out.error_code = ErrorCode::transactional_id_not_found;
    }
    collected->expect();
    driver->when_committed(id, [collected, &out](ErrorCode lost) {
      if (lost != ErrorCode::none) out.error_code = lost;
      collected->arrive();
    });
  }
  collected->arrive();
}

}  // namespace edgelog::broker
