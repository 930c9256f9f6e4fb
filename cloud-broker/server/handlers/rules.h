#pragma once
// One rule for each API: the rights that a request needs, and what is answered without them, as in Kafka's KafkaApis
// and ControllerApis. table.cc runs it before the handler, except for superusers. False: the rule has answered.
#include "cloud-broker/server/handlers/guard.h"
#include "cloud-broker/server/handlers/handlers.h"

namespace edgelog::broker::rules {

// rules_data.cc
bool admit(Guard& guard, wire::ProduceRequest& request);
bool admit(Guard& guard, wire::FetchRequest& request);
bool admit(Guard& guard, wire::ListOffsetsRequest& request);
bool admit(Guard& guard, wire::OffsetForLeaderEpochRequest& request);
bool admit(Guard& guard, wire::DeleteRecordsRequest& request);
bool admit(Guard& guard, wire::DescribeProducersRequest& request);

// rules_topics.cc
bool admit(Guard& guard, wire::MetadataRequest& request);
bool admit(Guard& guard, wire::CreateTopicsRequest& request);
bool admit(Guard& guard, wire::DeleteTopicsRequest& request);
bool admit(Guard& guard, wire::CreatePartitionsRequest& request);
bool admit(Guard& guard, wire::DescribeConfigsRequest& request);
bool admit(Guard& guard, wire::AlterConfigsRequest& request);
bool admit(Guard& guard, wire::IncrementalAlterConfigsRequest& request);

// rules_groups.cc
bool admit(Guard& guard, wire::FindCoordinatorRequest& request);
bool admit(Guard& guard, wire::JoinGroupRequest& request);
bool admit(Guard& guard, wire::SyncGroupRequest& request);
bool admit(Guard& guard, wire::HeartbeatRequest& request);
bool admit(Guard& guard, wire::LeaveGroupRequest& request);
bool admit(Guard& guard, wire::OffsetCommitRequest& request);
bool admit(Guard& guard, wire::OffsetFetchRequest& request);
bool admit(Guard& guard, wire::OffsetDeleteRequest& request);
bool admit(Guard& guard, wire::ListGroupsRequest& request);
bool admit(Guard& guard, wire::DescribeGroupsRequest& request);
bool admit(Guard& guard, wire::DeleteGroupsRequest& request);
bool admit(Guard& guard, wire::ConsumerGroupHeartbeatRequest& request);
bool admit(Guard& guard, wire::ConsumerGroupDescribeRequest& request);

// rules_transactions.cc
bool admit(Guard& guard, wire::InitProducerIdRequest& request);
bool admit(Guard& guard, wire::AddPartitionsToTxnRequest& request);
bool admit(Guard& guard, wire::AddOffsetsToTxnRequest& request);
bool admit(Guard& guard, wire::EndTxnRequest& request);
bool admit(Guard& guard, wire::TxnOffsetCommitRequest& request);
bool admit(Guard& guard, wire::WriteTxnMarkersRequest& request);
bool admit(Guard& guard, wire::DescribeTransactionsRequest& request);
bool admit(Guard& guard, wire::ListTransactionsRequest& request);

// rules_cluster.cc
bool admit(Guard& guard, wire::DescribeClusterRequest& request);
bool admit(Guard& guard, wire::DescribeLogDirsRequest& request);
bool admit(Guard& guard, wire::DescribeQuorumRequest& request);
bool admit(Guard& guard, wire::DescribeClientQuotasRequest& request);
bool admit(Guard& guard, wire::AlterClientQuotasRequest& request);
bool admit(Guard& guard, wire::ElectLeadersRequest& request);
bool admit(Guard& guard, wire::AlterPartitionReassignmentsRequest& request);
bool admit(Guard& guard, wire::ListPartitionReassignmentsRequest& request);
bool admit(Guard& guard, wire::DescribeAclsRequest& request);
bool admit(Guard& guard, wire::CreateAclsRequest& request);
bool admit(Guard& guard, wire::DeleteAclsRequest& request);
bool admit(Guard& guard, wire::DescribeUserScramCredentialsRequest& request);
bool admit(Guard& guard, wire::AlterUserScramCredentialsRequest& request);

// Their handlers only refuse.
inline bool admit(Guard&, wire::SaslHandshakeRequest&) { return true; }
inline bool admit(Guard&, wire::SaslAuthenticateRequest&) { return true; }

}  // namespace edgelog::broker::rules
