// AddOffsetsToTxn (25), versions 0-3. Adds the group's partition of `__consumer_offsets` to the transaction.
// Refuses: 30, 42, 53, 14, 15, 16, 49, 51, 90.
#include "common/wire/add_offsets_to_txn.h"

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_add_offsets_to_txn(World& world, const Context& context, const wire::AddOffsetsToTxnRequest& request) {
  const auto answer = [&world, kept = without_frame(context)](ErrorCode error, transaction::Producer) {
    wire::AddOffsetsToTxnResponse response{{}, fenced_since(2, kept, error)};
    world.replies.send(kept, response);
  };
  // FindCoordinator creates the topic before the first transaction.
  if (!world.groups.ready()) return answer(ErrorCode::not_coordinator, {});
  const PartitionId offsets = world.groups.partition_of(request.group_id);
  const transaction::Add add{{request.producer_id, request.producer_epoch}, {{offsets.topic, offsets.index}}};
  world.transactions->request(context, request.transactional_id, add, answer);
}

}  // namespace edgelog::broker
