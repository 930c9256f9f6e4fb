// WriteTxnMarkers (27), version 1, for `kafka-transactions abort`: aborts a producer's open transaction in one
// partition without its coordinator. Brokers do not use it. Succeeds without a marker if nothing is open. Refuses per
// partition: 31, 42 (a commit), 3, 6, 56, 47 (another epoch), 52 (an older coordinator epoch).
#include "common/wire/write_txn_markers.h"

#include "cloud-broker/server/handlers/collect.h"
#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"
#include "common/base/log.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

void abort_by_operator(World& world, const Context& context, const wire::WriteTxnMarkersRequest::Marker& wanted,
                       const std::string& topic, PartitionIndex index, const std::function<void(ErrorCode)>& done) {
  if (wanted.committed) return done(ErrorCode::invalid_request);
  if (const ErrorCode error = check_served(world, topic, index); error != ErrorCode::none) return done(error);
  const Partition& partition = *world.find(topic, index);
  const Transactions& transactions = partition.producers().transactions();
  const OpenTransaction* const open = transactions.open(wanted.producer_id);
  if (open == nullptr)
    return world.waits.when(partition, partition.end(), [done](CommitResult result) { done(error_of(result)); });
  if (open->epoch != wanted.producer_epoch) return done(ErrorCode::invalid_producer_epoch);
  const LeaderEpoch coordinator_epoch{wanted.coordinator_epoch};
  if (coordinator_epoch < transactions.last_marker(wanted.producer_id).coordinator_epoch)
    return done(ErrorCode::transaction_coordinator_fenced);
  LOG(warning, "{}-{}: aborting the transaction of producer {} from offset {}, as {} at {} asks", topic, index.value(),
      wanted.producer_id.value(), open->first.value(), access::in_quotes(context.caller->principal),
      context.caller->address());
  world.transactions->write_marker(
      partition.id(), {wanted.producer_id, wanted.producer_epoch, false, coordinator_epoch}, context.at.wall, done);
}

}  // namespace

void handle_write_txn_markers(World& world, const Context& context, const wire::WriteTxnMarkersRequest& request) {
  const auto collected = collect<wire::WriteTxnMarkersResponse>(world, context);
  // Reserved, since callbacks refer to the elements.
  collected->response.markers.reserve(request.markers.size());
  for (const auto& marker : request.markers) {
    auto& marker_out = collected->response.markers.emplace_back();
    marker_out.producer_id = marker.producer_id;
    marker_out.topics.reserve(marker.topics.size());
    for (const auto& topic : marker.topics) {
      auto& topic_out = marker_out.topics.emplace_back();
      topic_out.name = topic.name;
      topic_out.partitions.reserve(topic.partitions.size());
      for (const PartitionIndex index : topic.partitions) {
        auto& out = topic_out.partitions.emplace_back();
        out.partition_index = index;
        collected->expect();
        abort_by_operator(world, context, marker, topic.name, index, [collected, &out](ErrorCode error) {
          out.error_code = error;
          collected->arrive();
        });
      }
    }
  }
  collected->arrive();
}

}  // namespace edgelog::broker
