// The rules of the APIs that write and read partitions.
#include <algorithm>

#include "cloud-broker/server/handlers/rules.h"
#include "cloud-broker/server/handlers/rules_shared.h"
#include "common/record/batch.h"
#include "common/wire/delete_records.h"
#include "common/wire/describe_producers.h"
#include "common/wire/fetch.h"
#include "common/wire/list_offsets.h"
#include "common/wire/offset_for_leader_epoch.h"
#include "common/wire/produce.h"

namespace edgelog::broker::rules {

namespace {

bool has_transactional_batch(const wire::ProduceRequest& request) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const auto header = record::parse_header(partition.records.value_or(Bytes{}));
      if (header && header->transactional()) return true;
    }
  }
  return false;
}

}  // namespace

bool admit(Guard& guard, wire::ProduceRequest& request) {
  if (request.acks == 0) guard.without_response();
  const auto& id = request.transactional_id;
  if (id && has_transactional_batch(request) && !guard.demands(Operation::write, Resource::transactional_id, *id))
    return refuse_partitions<wire::ProduceResponse>(guard, request.topics, Resource::transactional_id);
  return filter_topics<wire::ProduceResponse>(guard, request.topics, Operation::write);
}

bool admit(Guard& guard, wire::FetchRequest& request) {
  using Out = wire::FetchResponse::Topic;
  const bool as_replica = std::max(request.replica_id, request.replica_state.replica_id).value() >= 0;
  const auto error_for = [&](const wire::FetchRequest::Topic& topic) {
    if (as_replica)
      return guard.demands(Operation::cluster_action, Resource::cluster) ? ErrorCode::none : denial_of(Resource::topic);
    const bool by_id = guard.version() >= 13;
    const Topic* const known = by_id ? guard.world().controller.find(topic.topic_id) : nullptr;
    if (by_id && known == nullptr) return ErrorCode::unknown_topic_id;
    return guard.demands(Operation::read, Resource::topic, by_id ? known->name : topic.topic)
               ? ErrorCode::none
               : denial_of(Resource::topic);
  };
  return guard.filter(request.topics, &wire::FetchResponse::topics, [&](const auto& topic) -> std::optional<Out> {
    const ErrorCode error = error_for(topic);
    if (error == ErrorCode::none) return std::nullopt;
    request.max_wait_ms = wire::Millis{0};  // like every error, it is answered at once
    auto out = failed_topic<Out>(topic, error);
    out.topic_id = topic.topic_id;
    return out;
  });
}

bool admit(Guard& guard, wire::ListOffsetsRequest& request) {
  return filter_topics<wire::ListOffsetsResponse>(guard, request.topics, Operation::describe);
}

bool admit(Guard& guard, wire::OffsetForLeaderEpochRequest& request) {
  return guard.permit().allows(Operation::cluster_action, Resource::cluster) ||
         filter_topics<wire::OffsetForLeaderEpochResponse>(guard, request.topics, Operation::describe);
}

bool admit(Guard& guard, wire::DeleteRecordsRequest& request) {
  return filter_topics<wire::DeleteRecordsResponse>(guard, request.topics, Operation::remove);
}

bool admit(Guard& guard, wire::DescribeProducersRequest& request) {
  using Out = wire::DescribeProducersResponse::Topic;
  return guard.filter(request.topics, &wire::DescribeProducersResponse::topics, [&](const auto& topic) {
    std::optional<Out> out = topic_denial<Out>(guard, Operation::read)(topic);
    if (out)
      for (auto& partition : out->partitions) partition.error_message = denial_text(Resource::topic);
    return out;
  });
}

}  // namespace edgelog::broker::rules
