// InitProducerId (22), versions 0-4. Without a transactional id, the controller gives out a new producer id with epoch
// 0; ids are claimed in blocks through the metadata log and never repeat. With one, its coordinator aborts what is
// still open and gives out the next epoch.
// Refuses: 42 (an empty transactional id, or only one of id and epoch), 50 (timeout), 53, 14, 15, 16, 51, 90.
#include "common/wire/init_producer_id.h"

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

void handle_init_producer_id(World& world, const Context& context, const wire::InitProducerIdRequest& request) {
  const auto answer = [&world, kept = without_frame(context)](ErrorCode error, transaction::Producer producer) {
    wire::InitProducerIdResponse response{{}, fenced_since(4, kept, error), producer.id, producer.epoch};
    world.replies.send(kept, response);
  };
  const bool half = (request.producer_id.value() == -1) != (request.producer_epoch.value() == -1);
  if (half || request.transactional_id == "") return answer(ErrorCode::invalid_request, {});
  if (request.transactional_id) {
    const std::int32_t timeout_ms = request.transaction_timeout_ms.value();
    if (timeout_ms <= 0 || milliseconds(timeout_ms) > world.settings.transactions.timeout_max)
      return answer(ErrorCode::invalid_transaction_timeout, {});
    const transaction::Init init{{request.producer_id, request.producer_epoch}, timeout_ms};
    return world.transactions->request(context, *request.transactional_id, init, answer);
  }
  if (!controls(world)) return world.forwarding.pass_on(context);
  world.metadata.producer_id(context.at.wall, [answer](ErrorCode error, ProducerId id) {
    if (error != ErrorCode::none) return answer(ErrorCode::coordinator_not_available, {});  // the client retries
    answer(error, {id, ProducerEpoch{0}});
  });
}

}  // namespace edgelog::broker
