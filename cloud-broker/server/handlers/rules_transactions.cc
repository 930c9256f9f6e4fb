// The rules of the APIs of transactions and producer ids.
#include "cloud-broker/server/handlers/rules.h"
#include "cloud-broker/server/handlers/rules_shared.h"
#include "common/wire/add_offsets_to_txn.h"
#include "common/wire/add_partitions_to_txn.h"
#include "common/wire/describe_transactions.h"
#include "common/wire/end_txn.h"
#include "common/wire/init_producer_id.h"
#include "common/wire/list_transactions.h"
#include "common/wire/txn_offset_commit.h"
#include "common/wire/write_txn_markers.h"

namespace edgelog::broker::rules {

namespace {

bool demands_transaction(Guard& guard, const std::string& id) {
  return guard.demands(Operation::write, Resource::transactional_id, id);
}

}  // namespace

bool admit(Guard& guard, wire::InitProducerIdRequest& request) {
  const wire::InitProducerIdResponse no_id{{}, ErrorCode::none, no_producer, ProducerEpoch{-1}};
  if (request.transactional_id)
    return demands_transaction(guard, *request.transactional_id) ||
           refuse_request(guard, Resource::transactional_id, no_id);
  if (guard.permit().allows_some(Operation::write, Resource::topic) ||
      guard.permit().allows(Operation::idempotent_write, Resource::cluster))
    return true;
  guard.deny(Operation::write, Resource::topic, "(any)");
  return refuse_request(guard, Resource::cluster, no_id);
}

// All partitions are added, or none.
bool admit(Guard& guard, wire::AddPartitionsToTxnRequest& request) {
  using Out = wire::AddPartitionsToTxnResponse::Topic;
  if (!demands_transaction(guard, request.transactional_id))
    return refuse_partitions<wire::AddPartitionsToTxnResponse>(guard, request.topics, Resource::transactional_id);
  wire::AddPartitionsToTxnResponse response;
  response.topics = Guard::take_denied<Out>(request.topics, topic_denial<Out>(guard, Operation::write));
  if (response.topics.empty()) return true;
  for (const auto& topic : request.topics) {
    Out& out = response.topics.emplace_back(failed_topic<Out>(topic, ErrorCode::operation_not_attempted));
    for (auto& each : out.partitions)
      if (!guard.world().exists(topic.name, each.partition_index))
        each.error_code = ErrorCode::unknown_topic_or_partition;
  }
  return guard.refuse(std::move(response));
}

bool admit(Guard& guard, wire::AddOffsetsToTxnRequest& request) {
  if (!demands_transaction(guard, request.transactional_id))
    return refuse_request<wire::AddOffsetsToTxnResponse>(guard, Resource::transactional_id);
  return guard.demands(Operation::read, Resource::group, request.group_id) ||
         refuse_request<wire::AddOffsetsToTxnResponse>(guard, Resource::group);
}

bool admit(Guard& guard, wire::EndTxnRequest& request) {
  return demands_transaction(guard, request.transactional_id) ||
         refuse_request<wire::EndTxnResponse>(guard, Resource::transactional_id);
}

bool admit(Guard& guard, wire::TxnOffsetCommitRequest& request) {
  if (!demands_transaction(guard, request.transactional_id))
    return refuse_partitions<wire::TxnOffsetCommitResponse>(guard, request.topics, Resource::transactional_id);
  if (!guard.demands(Operation::read, Resource::group, request.group_id))
    return refuse_partitions<wire::TxnOffsetCommitResponse>(guard, request.topics, Resource::group);
  return filter_topics<wire::TxnOffsetCommitResponse>(guard, request.topics, Operation::read);
}

bool admit(Guard& guard, wire::WriteTxnMarkersRequest& request) {
  if (guard.permit().allows(Operation::cluster_action, Resource::cluster) ||
      guard.demands(Operation::alter, Resource::cluster))
    return true;
  wire::WriteTxnMarkersResponse response;
  for (const auto& marker : request.markers) {
    response.markers.push_back({marker.producer_id, {}});
    fail_topics(marker.topics, ErrorCode::cluster_authorization_failed, response.markers.back().topics);
  }
  return guard.refuse(std::move(response));
}

bool admit(Guard& guard, wire::DescribeTransactionsRequest& request) {
  using Described = wire::DescribeTransactionsResponse;
  guard.amend<Described>([permit = guard.permit()](Described& response) {
    for (auto& each : response.transactions)
      std::erase_if(each.topics, [&](const auto& topic) {
        return !permit.allows(Operation::describe, Resource::topic, topic.name);
      });
  });
  return guard.filter(request.transactional_ids, &Described::transactions,
                      [&](const std::string& id) -> std::optional<Described::Transaction> {
                        if (guard.demands(Operation::describe, Resource::transactional_id, id)) return std::nullopt;
                        Described::Transaction out;
                        out.error_code = ErrorCode::transactional_id_authorization_failed;
                        out.transactional_id = id;
                        return out;
                      });
}

bool admit(Guard& guard, wire::ListTransactionsRequest&) {
  guard.amend<wire::ListTransactionsResponse>([permit = guard.permit()](wire::ListTransactionsResponse& response) {
    std::erase_if(response.transactions, [&](const auto& each) {
      return !permit.allows(Operation::describe, Resource::transactional_id, each.transactional_id);
    });
  });
  return true;
}

}  // namespace edgelog::broker::rules
