#include "cloud-broker/server/handlers/table.h"

#include <array>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/rules.h"
#include "common/wire/all.h"
#include "common/wire/decode_request.h"

namespace edgelog::broker {

namespace {

// Ten times as many as a cluster has topics. The answer takes some hundred bytes of memory for each name.
constexpr std::size_t request_names_max = 100'000;
// Some handlers answer fewer with an error (response_partitions_max).
constexpr std::size_t request_partitions_max = 500'000;

template <class Item>
std::size_t length_of(const std::vector<Item>& list) {
  return list.size();
}

template <class Item>
std::size_t length_of(const std::optional<std::vector<Item>>& list) {
  return list ? list->size() : 0;
}

template <class Request>
std::size_t names_in(const Request& request) {
  std::size_t names = 0;
  if constexpr (requires { length_of(request.topics); }) names += length_of(request.topics);
  if constexpr (requires { length_of(request.topic_names); }) names += length_of(request.topic_names);
  if constexpr (requires { length_of(request.resources); }) names += length_of(request.resources);
  if constexpr (requires { length_of(request.groups); }) names += length_of(request.groups);
  if constexpr (requires { length_of(request.groups_names); }) names += length_of(request.groups_names);
  if constexpr (requires { length_of(request.group_ids); }) names += length_of(request.group_ids);
  if constexpr (requires { length_of(request.coordinator_keys); }) names += length_of(request.coordinator_keys);
  if constexpr (requires { length_of(request.transactional_ids); }) names += length_of(request.transactional_ids);
  return names;
}

template <class Request>
std::size_t partitions_in(const Request& request) {
  std::size_t partitions = 0;
  if constexpr (requires { request.topics.front().partitions.size(); })
    for (const auto& topic : request.topics) partitions += topic.partitions.size();
  return partitions;
}

// Kafka closes the connection of a request that it cannot parse; so do we. This is the only way to a handler, and it
// leads through the API's rule (access/README.md, A5).
template <class Request, void (*handle)(World&, const Context&, const Request&)>
void decode_and_handle(World& world, Context& context, Bytes body) {
  Request request;
  if (!wire::decode_request(body, context.version, request) || names_in(request) > request_names_max ||
      partitions_in(request) > request_partitions_max) {
    world.metrics.malformed.add();
    return world.replies.close(context);
  }
  if (!context.caller->superuser) {
    rules::Guard guard(world, context);
    if (!rules::admit(guard, request)) return;
  }
  handle(world, context, request);
}

template <class Request, void (*handle)(World&, const Context&, const Request&)>
constexpr Route route() {
  return {&Request::api, &decode_and_handle<Request, handle>};
}

// Needs no rights, and not even a login.
void offer_api_versions(World& world, Context& context, Bytes body) { handle_api_versions(world, context, body); }

constexpr std::array table{
    route<wire::ProduceRequest, handle_produce>(),
    route<wire::FetchRequest, handle_fetch>(),
    route<wire::ListOffsetsRequest, handle_list_offsets>(),
    route<wire::MetadataRequest, handle_metadata>(),
    route<wire::OffsetCommitRequest, handle_offset_commit>(),
    route<wire::OffsetFetchRequest, handle_offset_fetch>(),
    route<wire::FindCoordinatorRequest, handle_find_coordinator>(),
    route<wire::JoinGroupRequest, handle_join_group>(),
    route<wire::HeartbeatRequest, handle_heartbeat>(),
    route<wire::LeaveGroupRequest, handle_leave_group>(),
    route<wire::SyncGroupRequest, handle_sync_group>(),
    route<wire::DescribeGroupsRequest, handle_describe_groups>(),
    route<wire::ListGroupsRequest, handle_list_groups>(),
    Route{&wire::api_versions_api, &offer_api_versions},
    route<wire::CreateTopicsRequest, handle_create_topics>(),
    route<wire::DeleteTopicsRequest, handle_delete_topics>(),
    route<wire::DeleteRecordsRequest, handle_delete_records>(),
    route<wire::InitProducerIdRequest, handle_init_producer_id>(),
    route<wire::OffsetForLeaderEpochRequest, handle_offset_for_leader_epoch>(),
    route<wire::DescribeConfigsRequest, handle_describe_configs>(),
    route<wire::AlterConfigsRequest, handle_alter_configs>(),
    route<wire::DescribeLogDirsRequest, handle_describe_log_dirs>(),
    route<wire::CreatePartitionsRequest, handle_create_partitions>(),
    route<wire::DeleteGroupsRequest, handle_delete_groups>(),
    route<wire::IncrementalAlterConfigsRequest, handle_incremental_alter_configs>(),
    route<wire::ElectLeadersRequest, handle_elect_leaders>(),
    route<wire::AlterPartitionReassignmentsRequest, handle_alter_partition_reassignments>(),
    route<wire::ListPartitionReassignmentsRequest, handle_list_partition_reassignments>(),
    route<wire::OffsetDeleteRequest, handle_offset_delete>(),
    route<wire::DescribeClusterRequest, handle_describe_cluster>(),
    route<wire::AddPartitionsToTxnRequest, handle_add_partitions_to_txn>(),
    route<wire::AddOffsetsToTxnRequest, handle_add_offsets_to_txn>(),
    route<wire::EndTxnRequest, handle_end_txn>(),
    route<wire::WriteTxnMarkersRequest, handle_write_txn_markers>(),
    route<wire::TxnOffsetCommitRequest, handle_txn_offset_commit>(),
    route<wire::DescribeAclsRequest, handle_describe_acls>(),
    route<wire::DescribeClientQuotasRequest, handle_describe_client_quotas>(),
    route<wire::AlterClientQuotasRequest, handle_alter_client_quotas>(),
    route<wire::DescribeQuorumRequest, handle_describe_quorum>(),
    route<wire::DescribeProducersRequest, handle_describe_producers>(),
    route<wire::DescribeTransactionsRequest, handle_describe_transactions>(),
    route<wire::ListTransactionsRequest, handle_list_transactions>(),
    route<wire::ConsumerGroupHeartbeatRequest, handle_consumer_group_heartbeat>(),
    route<wire::ConsumerGroupDescribeRequest, handle_consumer_group_describe>(),
    route<wire::CreateAclsRequest, handle_create_acls>(),
    route<wire::DeleteAclsRequest, handle_delete_acls>(),
    route<wire::DescribeUserScramCredentialsRequest, handle_describe_user_scram_credentials>(),
    route<wire::AlterUserScramCredentialsRequest, handle_alter_user_scram_credentials>(),
    route<wire::SaslHandshakeRequest, handle_sasl_handshake>(),
    route<wire::SaslAuthenticateRequest, handle_sasl_authenticate>(),
};

}  // namespace

std::span<const Route> handler_table() { return table; }

}  // namespace edgelog::broker
