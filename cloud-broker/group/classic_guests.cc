// JoinGroup, SyncGroup and Heartbeat of classic members in a group of the consumer protocol. A join counts as a
// ConsumerGroupHeartbeat that reports what the member still owns, and its generation is the member's epoch. A sync
// fetches the assignment. A heartbeat can only ask for the next join.
#include <algorithm>
#include <utility>

#include "cloud-broker/group/classic_payloads.h"
#include "cloud-broker/group/coordinator.h"

namespace edgelog::broker::group {

namespace {

using Guest = const ConsumerGroup::Members::value_type*;

JoinResponse refused_guest(ErrorCode error, const std::string& member_id) {
  JoinResponse response;
  response.error = error;
  response.member_id = member_id;
  return response;
}

// Sets `known` to the member itself or to the static member whose place it takes, and to null for a new member.
ErrorCode identify_guest(const Group& group, const Who& who, Guest& known) {
  const ConsumerGroup& consumers = group.consumers;
  known = who.instance_id ? consumers.find_instance(*who.instance_id) : consumers.find(who.member_id);
  if (who.member_id.empty() || (!who.instance_id && group.pending.contains(who.member_id))) return ErrorCode::none;
  return consumers.check_classic_member(who);
}

ErrorCode check_guest_generation(const ConsumerGroup& group, const Who& who) {
  if (const ErrorCode error = group.check_classic_member(who); error != ErrorCode::none) return error;
  const std::int32_t epoch = group.members.at(who.member_id).ownership.epoch;
  if (epoch == joining_epoch || who.generation < epoch) return ErrorCode::illegal_generation;  // see fenced()
  // A higher generation was begun by an earlier coordinator and never stored.
  return who.generation == epoch ? ErrorCode::none : ErrorCode::rebalance_in_progress;
}

Subscription guest_subscription(const JoinRequest& request, const ClassicSubscription& said,
                                const TopicDirectory& directory) {
  Subscription subscription{.instance_id = request.who.instance_id,
                            .rack = said.rack,
                            .client_id = request.client_id,
                            .client_host = request.client_host,
                            .topics = said.topics,
                            .rebalance_timeout_ms = static_cast<std::int32_t>(to_millis(request.rebalance_timeout)),
                            .classic = {{static_cast<std::int32_t>(to_millis(request.session_timeout)),  //
                                         request.protocols}}};
  // JoinGroup needs no right to its topics, and an assignment would reveal them.
  std::erase_if(subscription.topics,
                [&](const std::string& name) { return !directory.may_describe(name, request.reader); });
  return subscription;
}

// A name that the directory lacks may be that of any topic whose id it lacks.
Partitions reported_by_guest(const ClassicSubscription& said, const Ownership& ownership,
                             const TopicDirectory& directory) {
  auto [owned, complete] = resolve(said.owned, directory);
  if (complete) return std::move(owned);
  for (const Grants* const grants : {&ownership.assigned, &ownership.revoking})
    for (const auto& [partition, granted] : *grants)
      if (!directory.find(partition.topic)) owned.insert(partition);
  return std::move(owned);
}

}  // namespace

JoinResponse Coordinator::join_guest(At at, Group& group, const JoinRequest& request, TopicDirectory& directory,
                                     Effects& effects) {
  const Who& who = request.who;
  if (request.protocol_type != consumer_protocol_type || request.protocols.empty())
    return refused_guest(ErrorCode::inconsistent_group_protocol, who.member_id);
  const auto said = read_subscription(request.protocols.front());
  if (!said || !request.may_mix) return refused_guest(ErrorCode::coordinator_load_in_progress, who.member_id);  // G13
  Guest known = nullptr;
  if (const ErrorCode error = identify_guest(group, who, known); error != ErrorCode::none)
    return refused_guest(error, who.member_id);
  if (group.consumers.common_protocol(request.protocols, known) == nullptr)  // G4
    return refused_guest(ErrorCode::inconsistent_group_protocol, who.member_id);
  if (who.member_id.empty() && !who.instance_id && request.knows_member_id_required) {
    if (group.pending.size() + group.consumers.members.size() >= settings_.members_max)
      return refused_guest(ErrorCode::group_max_size_reached, {});
    return refused_guest(ErrorCode::member_id_required, give_out_id(at, group, request));
  }

  const bool returns = known != nullptr && known->first == who.member_id;
  const ConsumerRequest heartbeat{
      .group = group.id,
      .member_id = who.member_id.empty() ? fresh_member_id(who.instance_id.value_or(request.client_id)) : who.member_id,
      .owned = returns ? reported_by_guest(*said, known->second.ownership, directory) : Partitions{},
      .reader = request.reader};
  const Subscription subscription = guest_subscription(request, *said, directory);
  const ConsumerResponse response = serve_consumer(
      at, group, heartbeat, {heartbeat.member_id, subscription, request.reader, known}, directory, effects);
  if (response.error != ErrorCode::none) return refused_guest(response.error, who.member_id);
  group.pending.erase(heartbeat.member_id);
  await_guest(at, group, heartbeat.member_id, subscription);
  return guest_generation(heartbeat.member_id, response.epoch, request.protocols.front());
}

// No member is the leader, so none runs its assignor.
JoinResponse Coordinator::guest_generation(const std::string& id, std::int32_t epoch, const Protocol& protocol) {
  JoinResponse response;
  response.generation = epoch;
  response.protocol_type = consumer_protocol_type;
  response.protocol = protocol.name;
  response.member_id = id;
  return response;
}

// The member has its rebalance timeout for the join or the sync that it owes, however often it is reminded.
void Coordinator::await_guest(At at, Group& group, const std::string& id, const Subscription& subscription) {
  ConsumerSession& session = group.consumers.sessions.at(id);
  session.respond_by = std::min(session.respond_by, at.now + milliseconds(subscription.rebalance_timeout_ms));
  watch_consumers(group, session.respond_by);
}

SyncResponse Coordinator::sync_guest(At at, Group& group, const SyncRequest& request, const TopicDirectory& directory,
                                     Effects& effects) {
  ConsumerGroup& consumers = group.consumers;
  if (const ErrorCode error = check_guest_generation(consumers, request.who); error != ErrorCode::none)
    return {error, {}, {}, {}};
  const auto& [subscription, target, ownership] = consumers.members.at(request.who.member_id);
  const Protocol* const protocol =
      request.protocol ? subscription.classic->find(*request.protocol) : &subscription.classic->protocols.front();
  if (protocol == nullptr || request.protocol_type.value_or(consumer_protocol_type) != consumer_protocol_type)
    return {ErrorCode::inconsistent_group_protocol, {}, {}, {}};

  ConsumerSession& session = consumers.sessions.at(request.who.member_id);
  session.expires_at = at.now + session_timeout_of(subscription);
  // A member that has partitions to give up is behind too, but learns which ones only from this response.
  if (ownership.revoking.empty()) {
    if (ownership.epoch != consumers.epoch) return {ErrorCode::rebalance_in_progress, {}, {}, {}};
    session.respond_by = never;
  }
  convert_to_classic(at, group, directory, effects);
  return {ErrorCode::none, consumer_protocol_type, protocol->name,
          write_assignment(*protocol, ownership.assigned, directory)};
}

ErrorCode Coordinator::heartbeat_of_guest(At at, Group& group, const Who& who) {
  ConsumerGroup& consumers = group.consumers;
  if (const ErrorCode error = check_guest_generation(consumers, who); error != ErrorCode::none) return error;
  const Consumer& member = consumers.members.at(who.member_id);
  consumers.sessions.at(who.member_id).expires_at = at.now + session_timeout_of(member.subscription);
  const auto is_free = [&](const TopicPartition& partition) { return !consumers.owners.contains(partition); };
  if (member.ownership.epoch == consumers.epoch && std::ranges::none_of(member.target, is_free)) return ErrorCode::none;
  await_guest(at, group, who.member_id, member.subscription);
  return ErrorCode::rebalance_in_progress;
}

}  // namespace edgelog::broker::group
