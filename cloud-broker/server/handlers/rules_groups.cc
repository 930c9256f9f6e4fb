// The rules of the APIs of consumer groups.
#include "cloud-broker/server/handlers/rules.h"
#include "cloud-broker/server/handlers/rules_shared.h"
#include "common/wire/consumer_group_describe.h"
#include "common/wire/consumer_group_heartbeat.h"
#include "common/wire/delete_groups.h"
#include "common/wire/describe_groups.h"
#include "common/wire/find_coordinator.h"
#include "common/wire/heartbeat.h"
#include "common/wire/join_group.h"
#include "common/wire/leave_group.h"
#include "common/wire/list_groups.h"
#include "common/wire/offset_commit.h"
#include "common/wire/offset_delete.h"
#include "common/wire/offset_fetch.h"
#include "common/wire/sync_group.h"

namespace edgelog::broker::rules {

namespace {

using FetchedOffsets = wire::OffsetFetchResponse;

template <class Response>
bool admit_member(Guard& guard, const std::string& group) {
  return guard.demands(Operation::read, Resource::group, group) || refuse_request<Response>(guard, Resource::group);
}

// Of one group. `denied` were asked for by name; what else may not be described is left out.
template <class Out>
void amend_offsets(const Permit& permit, ErrorCode error, const std::vector<Out>& denied, std::vector<Out>& topics) {
  std::erase_if(topics,
                [&](const Out& topic) { return !permit.allows(Operation::describe, Resource::topic, topic.name); });
  if (error == ErrorCode::none) topics.insert(topics.end(), denied.begin(), denied.end());
}

template <class Out>
std::vector<Out> take_denied_offsets(Guard& guard, auto& topics) {
  return topics ? Guard::take_denied<Out>(*topics, topic_denial<Out>(guard, Operation::describe)) : std::vector<Out>{};
}

// Before version 8.
bool admit_offsets_of_one_group(Guard& guard, wire::OffsetFetchRequest& request) {
  if (!guard.demands(Operation::describe, Resource::group, request.group_id)) {
    if (guard.version() >= 2) return refuse_request<FetchedOffsets>(guard, Resource::group);
    return refuse_partitions<FetchedOffsets>(guard, *request.topics, Resource::group);
  }
  guard.amend<FetchedOffsets>([permit = guard.permit(),
                               denied = take_denied_offsets<FetchedOffsets::Topic>(guard, request.topics),
                               has_error = guard.version() >= 2](FetchedOffsets& response) {
    amend_offsets(permit, has_error ? response.error_code : ErrorCode::none, denied, response.topics);
  });
  return true;
}

// As in Kafka, a group is shown whole or not at all.
bool may_describe_topics(const Permit& permit, const wire::ConsumerGroupDescribeResponse::Group& group) {
  for (const auto& member : group.members)
    for (const auto* const assignment : {&member.assignment, &member.target_assignment})
      for (const auto& topic : assignment->topic_partitions)
        if (!permit.allows(Operation::describe, Resource::topic, topic.topic_name)) return false;
  return true;
}

}  // namespace

// The first request creates an internal topic, so the handler does not get one without a key that is allowed.
bool admit(Guard& guard, wire::FindCoordinatorRequest& request) {
  using Out = wire::FindCoordinatorResponse::Coordinator;
  const Resource resource = request.key_type == 0 ? Resource::group : Resource::transactional_id;
  wire::FindCoordinatorResponse nobody;
  nobody.node_id = NodeId{-1};
  nobody.port = -1;
  if (guard.version() < 4)
    return guard.demands(Operation::describe, resource, request.key) || refuse_request(guard, resource, nobody);
  if (request.coordinator_keys.empty()) return guard.refuse(nobody);
  return guard.filter(request.coordinator_keys, &wire::FindCoordinatorResponse::coordinators,
                      [&](const std::string& key) -> std::optional<Out> {
                        if (guard.demands(Operation::describe, resource, key)) return std::nullopt;
                        return Out{key, NodeId{-1}, {}, -1, denial_of(resource), {}};
                      });
}

bool admit(Guard& guard, wire::JoinGroupRequest& request) {
  return admit_member<wire::JoinGroupResponse>(guard, request.group_id);
}

bool admit(Guard& guard, wire::SyncGroupRequest& request) {
  return admit_member<wire::SyncGroupResponse>(guard, request.group_id);
}

bool admit(Guard& guard, wire::HeartbeatRequest& request) {
  return admit_member<wire::HeartbeatResponse>(guard, request.group_id);
}

bool admit(Guard& guard, wire::LeaveGroupRequest& request) {
  return admit_member<wire::LeaveGroupResponse>(guard, request.group_id);
}

bool admit(Guard& guard, wire::OffsetCommitRequest& request) {
  if (!guard.demands(Operation::read, Resource::group, request.group_id))
    return refuse_partitions<wire::OffsetCommitResponse>(guard, request.topics, Resource::group);
  return filter_topics<wire::OffsetCommitResponse>(guard, request.topics, Operation::read);
}

bool admit(Guard& guard, wire::OffsetFetchRequest& request) {
  if (guard.version() < 8) return admit_offsets_of_one_group(guard, request);
  using Out = FetchedOffsets::Group;
  const bool any_left =
      guard.filter(request.groups, &FetchedOffsets::groups, [&](const auto& group) -> std::optional<Out> {
        if (guard.demands(Operation::describe, Resource::group, group.group_id)) return std::nullopt;
        return Out{group.group_id, {}, ErrorCode::group_authorization_failed};
      });
  if (!any_left) return false;
  std::vector<std::vector<Out::Topic>> denied;  // the handler answers the groups in their order
  for (auto& group : request.groups) denied.push_back(take_denied_offsets<Out::Topic>(guard, group.topics));
  guard.amend<FetchedOffsets>([permit = guard.permit(), denied = std::move(denied)](FetchedOffsets& response) {
    for (std::size_t i = 0; i < denied.size(); ++i)
      amend_offsets(permit, response.groups.at(i).error_code, denied[i], response.groups[i].topics);
  });
  return true;
}

// An error of the group goes before those of topics, so the handler is asked even if no topic is left.
bool admit(Guard& guard, wire::OffsetDeleteRequest& request) {
  using Out = wire::OffsetDeleteResponse::Topic;
  if (!guard.demands(Operation::remove, Resource::group, request.group_id))
    return refuse_request<wire::OffsetDeleteResponse>(guard, Resource::group);
  const std::vector<Out> denied = Guard::take_denied<Out>(request.topics, topic_denial<Out>(guard, Operation::read));
  guard.amend<wire::OffsetDeleteResponse>([denied](wire::OffsetDeleteResponse& response) {
    if (response.error_code == ErrorCode::none)
      response.topics.insert(response.topics.end(), denied.begin(), denied.end());
  });
  return true;
}

bool admit(Guard& guard, wire::ListGroupsRequest&) {
  if (guard.permit().allows(Operation::describe, Resource::cluster)) return true;
  guard.amend<wire::ListGroupsResponse>([permit = guard.permit()](wire::ListGroupsResponse& response) {
    std::erase_if(response.groups, [&](const auto& group) {
      return !permit.allows(Operation::describe, Resource::group, group.group_id);
    });
  });
  return true;
}

bool admit(Guard& guard, wire::DescribeGroupsRequest& request) {
  using Out = wire::DescribeGroupsResponse::Group;
  guard.amend<wire::DescribeGroupsResponse>([permit = guard.permit()](wire::DescribeGroupsResponse& response) {
    for (Out& group : response.groups)
      group.authorized_operations = permit.narrow(group.authorized_operations, Resource::group, group.group_id);
  });
  return guard.filter(request.groups, &wire::DescribeGroupsResponse::groups,
                      [&](const std::string& group) -> std::optional<Out> {
                        if (guard.demands(Operation::describe, Resource::group, group)) return std::nullopt;
                        return Out{.error_code = ErrorCode::group_authorization_failed, .group_id = group};
                      });
}

bool admit(Guard& guard, wire::DeleteGroupsRequest& request) {
  using Out = wire::DeleteGroupsResponse::Result;
  return guard.filter(request.groups, &wire::DeleteGroupsResponse::results,
                      [&](const std::string& group) -> std::optional<Out> {
                        if (guard.demands(Operation::remove, Resource::group, group)) return std::nullopt;
                        return Out{group, ErrorCode::group_authorization_failed};
                      });
}

// A pattern needs no right: it matches only what the member may describe.
bool admit(Guard& guard, wire::ConsumerGroupHeartbeatRequest& request) {
  using Response = wire::ConsumerGroupHeartbeatResponse;
  if (!admit_member<Response>(guard, request.group_id)) return false;
  if (!request.subscribed_topic_names) return true;
  for (const std::string& topic : *request.subscribed_topic_names)
    if (!guard.demands(Operation::describe, Resource::topic, topic))
      return refuse_request<Response>(guard, Resource::topic);
  return true;
}

bool admit(Guard& guard, wire::ConsumerGroupDescribeRequest& request) {
  using Response = wire::ConsumerGroupDescribeResponse;
  guard.amend<Response>([permit = guard.permit()](Response& response) {
    for (Response::Group& group : response.groups) {
      if (!may_describe_topics(permit, group))
        group = {ErrorCode::topic_authorization_failed, "The group reads a topic that this client may not describe.",
                 group.group_id};
      group.authorized_operations = permit.narrow(group.authorized_operations, Resource::group, group.group_id);
    }
  });
  return guard.filter(request.group_ids, &Response::groups,
                      [&](const std::string& group) -> std::optional<Response::Group> {
                        if (guard.demands(Operation::describe, Resource::group, group)) return std::nullopt;
                        return Response::Group{.error_code = ErrorCode::group_authorization_failed, .group_id = group};
                      });
}

}  // namespace edgelog::broker::rules
