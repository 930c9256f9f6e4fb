// EndTxn (26), versions 0-3. Answered once the decision is committed; the markers follow. A repeated request succeeds.
// Refuses: 42, 53, 14, 15, 16, 49, 90, and 48 if no transaction began or it ended the other way.
#include "common/wire/end_txn.h"

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_end_txn(World& world, const Context& context, const wire::EndTxnRequest& request) {
  const auto answer = [&world, kept = without_frame(context)](ErrorCode error, transaction::Producer) {
    wire::EndTxnResponse response{{}, fenced_since(2, kept, error)};
    world.replies.send(kept, response);
  };
  const transaction::End end{{request.producer_id, request.producer_epoch}, request.committed};
  world.transactions->request(context, request.transactional_id, end, answer);
}

}  // namespace edgelog::broker
