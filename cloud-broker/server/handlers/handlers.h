#pragma once
// One function per API; each .cc begins with its contract. A handler answers exactly once, at once or
// later, through World::replies, with the context that it was given (whose frame is then gone). It checks no rights:
// the rule of its API (rules.h) has run before it.
#include "cloud-broker/server/world.h"

namespace edgelog::wire {
struct MetadataRequest;
struct ProduceRequest;
struct FetchRequest;
struct ListOffsetsRequest;
struct OffsetForLeaderEpochRequest;
struct InitProducerIdRequest;
struct CreateTopicsRequest;
struct DeleteTopicsRequest;
struct CreatePartitionsRequest;
struct DeleteRecordsRequest;
struct DescribeConfigsRequest;
struct AlterConfigsRequest;
struct IncrementalAlterConfigsRequest;
struct DescribeClusterRequest;
struct FindCoordinatorRequest;
struct JoinGroupRequest;
struct SyncGroupRequest;
struct HeartbeatRequest;
struct LeaveGroupRequest;
struct OffsetCommitRequest;
struct OffsetFetchRequest;
struct OffsetDeleteRequest;
struct ElectLeadersRequest;
struct DescribeLogDirsRequest;
struct AlterPartitionReassignmentsRequest;
struct ListPartitionReassignmentsRequest;
struct ListGroupsRequest;
struct DescribeGroupsRequest;
struct DeleteGroupsRequest;
struct ConsumerGroupHeartbeatRequest;
struct ConsumerGroupDescribeRequest;
struct AddPartitionsToTxnRequest;
struct AddOffsetsToTxnRequest;
struct EndTxnRequest;
struct WriteTxnMarkersRequest;
struct TxnOffsetCommitRequest;
struct DescribeAclsRequest;
struct DescribeClientQuotasRequest;
struct AlterClientQuotasRequest;
struct DescribeQuorumRequest;
struct DescribeProducersRequest;
struct DescribeTransactionsRequest;
struct ListTransactionsRequest;
struct CreateAclsRequest;
struct DeleteAclsRequest;
struct DescribeUserScramCredentialsRequest;
struct AlterUserScramCredentialsRequest;
struct SaslHandshakeRequest;
struct SaslAuthenticateRequest;
}  // namespace edgelog::wire

namespace edgelog::broker {

void handle_api_versions(World& world, const Context& context, Bytes body);
void handle_metadata(World& world, const Context& context, const wire::MetadataRequest& request);
void handle_produce(World& world, const Context& context, const wire::ProduceRequest& request);
void handle_fetch(World& world, const Context& context, const wire::FetchRequest& request);
void handle_list_offsets(World& world, const Context& context, const wire::ListOffsetsRequest& request);
void handle_offset_for_leader_epoch(World& world, const Context& context,
                                    const wire::OffsetForLeaderEpochRequest& request);
void handle_init_producer_id(World& world, const Context& context, const wire::InitProducerIdRequest& request);
void handle_create_topics(World& world, const Context& context, const wire::CreateTopicsRequest& request);
void handle_delete_topics(World& world, const Context& context, const wire::DeleteTopicsRequest& request);
void handle_create_partitions(World& world, const Context& context, const wire::CreatePartitionsRequest& request);
void handle_delete_records(World& world, const Context& context, const wire::DeleteRecordsRequest& request);
void handle_describe_configs(World& world, const Context& context, const wire::DescribeConfigsRequest& request);
void handle_alter_configs(World& world, const Context& context, const wire::AlterConfigsRequest& request);
void handle_incremental_alter_configs(World& world, const Context& context,
                                      const wire::IncrementalAlterConfigsRequest& request);
void handle_elect_leaders(World& world, const Context& context, const wire::ElectLeadersRequest& request);
void handle_alter_partition_reassignments(World& world, const Context& context,
                                          const wire::AlterPartitionReassignmentsRequest& request);
void handle_list_partition_reassignments(World& world, const Context& context,
                                         const wire::ListPartitionReassignmentsRequest& request);
void handle_describe_log_dirs(World& world, const Context& context, const wire::DescribeLogDirsRequest& request);
void handle_describe_cluster(World& world, const Context& context, const wire::DescribeClusterRequest& request);
void handle_find_coordinator(World& world, const Context& context, const wire::FindCoordinatorRequest& request);
void handle_join_group(World& world, const Context& context, const wire::JoinGroupRequest& request);
void handle_sync_group(World& world, const Context& context, const wire::SyncGroupRequest& request);
void handle_heartbeat(World& world, const Context& context, const wire::HeartbeatRequest& request);
void handle_leave_group(World& world, const Context& context, const wire::LeaveGroupRequest& request);
void handle_offset_commit(World& world, const Context& context, const wire::OffsetCommitRequest& request);
void handle_offset_fetch(World& world, const Context& context, const wire::OffsetFetchRequest& request);
void handle_offset_delete(World& world, const Context& context, const wire::OffsetDeleteRequest& request);
void handle_list_groups(World& world, const Context& context, const wire::ListGroupsRequest& request);
void handle_describe_groups(World& world, const Context& context, const wire::DescribeGroupsRequest& request);
void handle_delete_groups(World& world, const Context& context, const wire::DeleteGroupsRequest& request);
void handle_consumer_group_heartbeat(World& world, const Context& context,
                                     const wire::ConsumerGroupHeartbeatRequest& request);
void handle_consumer_group_describe(World& world, const Context& context,
                                    const wire::ConsumerGroupDescribeRequest& request);
void handle_add_partitions_to_txn(World& world, const Context& context, const wire::AddPartitionsToTxnRequest& request);
void handle_add_offsets_to_txn(World& world, const Context& context, const wire::AddOffsetsToTxnRequest& request);
void handle_end_txn(World& world, const Context& context, const wire::EndTxnRequest& request);
void handle_write_txn_markers(World& world, const Context& context, const wire::WriteTxnMarkersRequest& request);
void handle_txn_offset_commit(World& world, const Context& context, const wire::TxnOffsetCommitRequest& request);
void handle_describe_acls(World& world, const Context& context, const wire::DescribeAclsRequest& request);
void handle_alter_client_quotas(World& world, const Context& context, const wire::AlterClientQuotasRequest& request);
void handle_describe_client_quotas(World& world, const Context& context,
                                   const wire::DescribeClientQuotasRequest& request);
void handle_describe_quorum(World& world, const Context& context, const wire::DescribeQuorumRequest& request);
void handle_describe_producers(World& world, const Context& context, const wire::DescribeProducersRequest& request);
void handle_describe_transactions(World& world, const Context& context,
                                  const wire::DescribeTransactionsRequest& request);
void handle_list_transactions(World& world, const Context& context, const wire::ListTransactionsRequest& request);
void handle_create_acls(World& world, const Context& context, const wire::CreateAclsRequest& request);
void handle_delete_acls(World& world, const Context& context, const wire::DeleteAclsRequest& request);
void handle_describe_user_scram_credentials(World& world, const Context& context,
                                            const wire::DescribeUserScramCredentialsRequest& request);
void handle_alter_user_scram_credentials(World& world, const Context& context,
                                         const wire::AlterUserScramCredentialsRequest& request);
void handle_sasl_handshake(World& world, const Context& context, const wire::SaslHandshakeRequest& request);
void handle_sasl_authenticate(World& world, const Context& context, const wire::SaslAuthenticateRequest& request);

}  // namespace edgelog::broker
