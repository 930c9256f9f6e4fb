// DescribeProducers (61), version 0. Only transactional producers have a timestamp. Agents' ids are left out: a fleet
// leaves millions of them, and they have no transactions. As in Kafka, a follower answers for its own replica.
// Refuses per partition: 29, 3, 6, 56, and 42 once the response is full.
#include "common/wire/describe_producers.h"

#include <algorithm>
#include <set>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/transaction_shared.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

using DescribedProducers = wire::DescribeProducersResponse::Topic::Partition;

void list_producers(const Producers& producers, DescribedProducers& out) {
  for (const auto& [id, position] : producers.handed_out()) {
    const OpenTransaction* const open = producers.transactions().open(id);
    const LastMarker marker = producers.transactions().last_marker(id);
    const OpenTransaction latest =
        open != nullptr ? *open : OpenTransaction{Offset{-1}, marker.epoch, marker.timestamp};
    const ProducerEpoch epoch = std::max(position.epoch, latest.epoch);
    out.active_producers.push_back({id, epoch.value(), epoch == position.epoch ? position.last_sequence : Sequence{-1},
                                    latest.timestamp, marker.coordinator_epoch.value(), latest.first});
  }
}

}  // namespace

void handle_describe_producers(World& world, const Context& context, const wire::DescribeProducersRequest& request) {
  wire::DescribeProducersResponse response;
  std::set<const Partition*> seen;
  std::size_t listed = 0;
  for (const auto& topic : request.topics) {
    response.topics.push_back({topic.name, {}});
    for (const PartitionIndex index : topic.partitions) {
      const Partition* const partition = world.find(topic.name, index);
      if (partition != nullptr && !seen.insert(partition).second) continue;
      DescribedProducers& out = response.topics.back().partitions.emplace_back();
      out.partition_index = index;
      out.error_code = partition == nullptr          ? absent(world, topic.name, index)
                       : partition->damage().empty() ? ErrorCode::none
                                                     : ErrorCode::kafka_storage_error;
      if (listed > response_partitions_max) out.error_code = ErrorCode::invalid_request;
      if (out.error_code == ErrorCode::none && partition != nullptr) list_producers(partition->producers(), out);
      listed += out.active_producers.size();
    }
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
