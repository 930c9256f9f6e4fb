// The rules of the APIs that need a right on the cluster.
#include "cloud-broker/server/handlers/access_shared.h"
#include "cloud-broker/server/handlers/rules.h"
#include "cloud-broker/server/handlers/rules_shared.h"
#include "common/wire/alter_client_quotas.h"
#include "common/wire/alter_partition_reassignments.h"
#include "common/wire/describe_acls.h"
#include "common/wire/describe_client_quotas.h"
#include "common/wire/describe_cluster.h"
#include "common/wire/describe_log_dirs.h"
#include "common/wire/describe_quorum.h"
#include "common/wire/describe_user_scram_credentials.h"
#include "common/wire/elect_leaders.h"
#include "common/wire/list_partition_reassignments.h"

namespace edgelog::broker::rules {

namespace {

template <class Response>
bool admit_on_cluster(Guard& guard, Operation operation) {
  return guard.demands(operation, Resource::cluster) || refuse_request<Response>(guard, Resource::cluster);
}

// For a response that has a result for each item of the request, and no error of its own.
template <class Out>
std::vector<Out> cluster_denials(std::size_t count) {
  Out out;
  out.error_code = ErrorCode::cluster_authorization_failed;
  out.error_message = denial_text(Resource::cluster);
  return std::vector<Out>(count, out);
}

}  // namespace

bool admit(Guard& guard, wire::DescribeClusterRequest&) {
  guard.amend<wire::DescribeClusterResponse>([permit = guard.permit()](wire::DescribeClusterResponse& response) {
    response.cluster_authorized_operations = permit.narrow_cluster(response.cluster_authorized_operations);
  });
  return true;
}

bool admit(Guard& guard, wire::DescribeLogDirsRequest&) {
  return admit_on_cluster<wire::DescribeLogDirsResponse>(guard, Operation::describe);
}

bool admit(Guard& guard, wire::DescribeQuorumRequest&) {
  return admit_on_cluster<wire::DescribeQuorumResponse>(guard, Operation::describe);
}

bool admit(Guard& guard, wire::DescribeClientQuotasRequest&) {
  return admit_on_cluster<wire::DescribeClientQuotasResponse>(guard, Operation::describe_configs);
}

bool admit(Guard& guard, wire::AlterClientQuotasRequest& request) {
  if (guard.demands(Operation::alter_configs, Resource::cluster)) return true;
  wire::AlterClientQuotasResponse response;
  for (const auto& entry : request.entries)
    response.entries.push_back({ErrorCode::cluster_authorization_failed, denial_text(Resource::cluster), entry.entity});
  return guard.refuse(std::move(response));
}

bool admit(Guard& guard, wire::ElectLeadersRequest& request) {
  if (guard.demands(Operation::alter, Resource::cluster)) return true;
  wire::ElectLeadersResponse response;
  if (request.topic_partitions)
    fail_topics(*request.topic_partitions, ErrorCode::cluster_authorization_failed, response.replica_election_results);
  return refuse_request(guard, Resource::cluster, std::move(response));
}

bool admit(Guard& guard, wire::AlterPartitionReassignmentsRequest& request) {
  if (guard.demands(Operation::alter, Resource::cluster)) return true;
  wire::AlterPartitionReassignmentsResponse response;
  fail_topics(request.topics, ErrorCode::cluster_authorization_failed, response.responses);
  return refuse_request(guard, Resource::cluster, std::move(response));
}

bool admit(Guard& guard, wire::ListPartitionReassignmentsRequest&) {
  return admit_on_cluster<wire::ListPartitionReassignmentsResponse>(guard, Operation::describe);
}

bool admit(Guard& guard, wire::DescribeAclsRequest&) {
  return admit_on_cluster<wire::DescribeAclsResponse>(guard, Operation::describe);
}

bool admit(Guard& guard, wire::CreateAclsRequest& request) {
  using Created = wire::CreateAclsResponse;
  return guard.demands(Operation::alter, Resource::cluster) ||
         guard.refuse(Created{{}, cluster_denials<Created::Result>(request.creations.size())});
}

bool admit(Guard& guard, wire::DeleteAclsRequest& request) {
  using Deleted = wire::DeleteAclsResponse;
  return guard.demands(Operation::alter, Resource::cluster) ||
         guard.refuse(Deleted{{}, cluster_denials<Deleted::Result>(request.filters.size())});
}

bool admit(Guard& guard, wire::DescribeUserScramCredentialsRequest& request) {
  using Described = wire::DescribeUserScramCredentialsResponse;
  if (guard.demands(Operation::describe, Resource::cluster)) return true;
  Described response;
  response.results = cluster_denials<Described::Result>(request.users ? request.users->size() : 0);
  return refuse_request(guard, Resource::cluster, std::move(response));
}

bool admit(Guard& guard, wire::AlterUserScramCredentialsRequest& request) {
  return guard.demands(Operation::alter, Resource::cluster) ||
         guard.refuse(fail_users(request, ErrorCode::cluster_authorization_failed, denial_text(Resource::cluster)));
}

}  // namespace edgelog::broker::rules
