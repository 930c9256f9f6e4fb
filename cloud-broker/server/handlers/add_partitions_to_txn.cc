// AddPartitionsToTxn (24), versions 0-3. Adds all partitions or none, and begins a transaction if none is ongoing.
// Refuses per partition: 29 (internal topics too), 3, and 55 for the others; all: 42, 53, 14, 15, 16, 49, 51, 90.
#include "common/wire/add_partitions_to_txn.h"

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_add_partitions_to_txn(World& world, const Context& context,
                                  const wire::AddPartitionsToTxnRequest& request) {
  wire::AddPartitionsToTxnResponse response;
  transaction::Add add{{request.producer_id, request.producer_epoch}, {}};
  bool refused = false;
  for (const auto& topic : request.topics) {
    auto& out = response.topics.emplace_back();
    out.name = topic.name;
    for (const PartitionIndex index : topic.partitions) {
      const ErrorCode error = world.controller.is_internal(topic.name) ? ErrorCode::topic_authorization_failed
                                                                       : check_exists(world, topic.name, index);
      out.partitions.push_back({index, error});
      refused = refused || error != ErrorCode::none;
      if (!refused) add.partitions.push_back({world.controller.find(topic.name)->id, index});
    }
  }
  auto answer = [&world, kept = without_frame(context), response = std::move(response)](ErrorCode error,
                                                                                        transaction::Producer) mutable {
    answer_remaining(response.topics, fenced_since(2, kept, error));
    world.replies.send(kept, response);
  };
  if (refused) return answer(ErrorCode::operation_not_attempted, {});
  world.transactions->request(context, request.transactional_id, std::move(add), std::move(answer));
}

}  // namespace edgelog::broker
