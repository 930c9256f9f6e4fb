// ConsumerGroupHeartbeat: who is asking, what changes for the group, and what the member is told.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cloud-broker/group/assignors.h"
#include "cloud-broker/group/consumer_targets.h"
#include "cloud-broker/group/coordinator.h"

namespace edgelog::broker::group {

namespace {

constexpr std::size_t consumer_id_bytes_max = 1024;  // they are in the key of every record
constexpr std::size_t group_patterns_max = 100;      // each is matched against all topics

using Known = const ConsumerGroup::Members::value_type*;

const char* what_is_malformed(const ConsumerRequest& request) {
  if (request.group.empty()) return "The group id is empty.";
  if (request.instance_id == "" || request.rack == "") return "The instance id or the rack is empty.";
  if (std::max(request.group.size(), request.member_id.size()) > consumer_id_bytes_max)
    return "The group id or the member id is longer than 1,024 bytes.";
  if (request.epoch < pausing_epoch) return "The member epoch is below -2.";
  if (request.epoch == pausing_epoch && !request.instance_id) return "The member epoch -2 needs an instance id.";
  if (request.epoch != joining_epoch) return request.member_id.empty() ? "The member id is empty." : nullptr;
  if (!request.rebalance_timeout_ms) return "A join needs a rebalance timeout.";
  if (!request.owned || !request.owned->empty()) return "A join needs an empty list of owned partitions.";
  return request.topics || request.pattern ? nullptr : "A join needs topics or a pattern.";
}

// After a lost response a member says its previous epoch. That is harmless if it reads nothing that it has lost.
bool epoch_is_valid(const Ownership& ownership, const ConsumerRequest& request) {
  if (request.epoch == ownership.epoch) return true;
  if (request.epoch > ownership.epoch || request.epoch != ownership.previous_epoch || !request.owned) return false;
  return std::ranges::all_of(*request.owned, [&](const TopicPartition& each) {
    return ownership.assigned.contains(each) || ownership.revoking.contains(each);
  });
}

// A static member of the classic protocol never says that it leaves.
bool may_be_replaced(const Consumer& member) {
  return member.ownership.epoch <= joining_epoch || member.subscription.classic;
}

// Sets `known` to the member itself, or to the static member whose place it takes.
std::optional<ConsumerResponse> identify(const ConsumerGroup& group, const ConsumerRequest& request, Known& known) {
  known = group.find(request.member_id);
  const bool joins = request.epoch == joining_epoch;
  if (request.instance_id && (known == nullptr || known->second.subscription.instance_id != request.instance_id)) {
    const Known holder = group.find_instance(*request.instance_id);
    if (holder != nullptr && !joins)
      return ConsumerResponse{ErrorCode::fenced_instance_id, "Another member has this instance id now."};
    if (holder != nullptr && (!may_be_replaced(holder->second) || known != nullptr))
      return ConsumerResponse{ErrorCode::unreleased_instance_id,
                              "Another member has this instance id, until it leaves or its session ends."};
    if (holder != nullptr || !joins) known = holder;
  }
  if (joins) return std::nullopt;
  if (known == nullptr || known->second.subscription.classic)
    return ConsumerResponse{ErrorCode::unknown_member_id, "The group has no such member."};
  if (request.epoch < joining_epoch || epoch_is_valid(known->second.ownership, request)) return std::nullopt;
  return ConsumerResponse{ErrorCode::fenced_member_epoch,
                          fmt::format("The member's epoch is {}, not {}. It must drop its partitions and join again.",
                                      known->second.ownership.epoch, request.epoch)};
}

// A join says everything, so what it leaves out is not inherited.
Subscription subscription_after(Known known, const ConsumerRequest& request) {
  Subscription next = request.epoch == joining_epoch ? Subscription{} : known->second.subscription;
  next.client_id = request.client_id;
  next.client_host = request.client_host;
  if (request.instance_id) next.instance_id = request.instance_id;
  if (request.rack) next.rack = request.rack;
  if (request.rebalance_timeout_ms) next.rebalance_timeout_ms = *request.rebalance_timeout_ms;
  if (request.pattern) next.pattern = *request.pattern;
  if (request.assignor) next.assignor = request.assignor;
  if (request.topics) {
    const std::set<std::string> sorted(request.topics->begin(), request.topics->end());
    next.topics.assign(sorted.begin(), sorted.end());
  }
  return next;
}

bool wants_the_same(const Subscription& one, const Subscription& other) {
  return one.topics == other.topics && one.pattern == other.pattern && one.assignor == other.assignor;
}

bool room_for_pattern(const ConsumerGroup& group, const std::string& pattern) {
  if (pattern.empty()) return true;
  std::set<std::string_view> patterns;
  for (const auto& [id, member] : group.members) patterns.insert(member.subscription.pattern);
  patterns.erase("");
  return patterns.contains(pattern) || patterns.size() < group_patterns_max;
}

// A client repeats everything after an error, since it may have missed a response.
bool may_have_missed_assignment(const ConsumerRequest& request, const Ownership& ownership) {
  if (!request.owned) return false;
  const bool says_all = request.rebalance_timeout_ms && (request.topics || request.pattern);
  return says_all || !std::ranges::equal(*request.owned, ownership.assigned, {}, {}, &Grants::value_type::first);
}

}  // namespace

std::optional<ConsumerResponse> refuse_malformed(const ConsumerRequest& request) {
  if (const char* const why = what_is_malformed(request)) return ConsumerResponse{ErrorCode::invalid_request, why};
  if (!request.assignor || request.assignor == uniform_assignor || request.assignor == range_assignor)
    return std::nullopt;
  return ConsumerResponse{ErrorCode::unsupported_assignor,
                          fmt::format("There is no assignor {:?}; use uniform or range.", *request.assignor)};
}

ConsumerResponse Coordinator::consumer_heartbeat(At at, ConsumerRequest request, TopicDirectory& directory,
                                                 Effects& effects) {
  const bool joins = request.epoch == joining_epoch;
  Group* const group = joins ? find_or_create(request.group) : find(request.group);
  // Kafka says GROUP_ID_NOT_FOUND, which ends a consumer. With this one it joins again.
  if (group == nullptr && !joins) return {ErrorCode::unknown_member_id, "There is no such group."};
  if (group == nullptr) return {ErrorCode::coordinator_not_available, "The coordinator has too many groups."};
  if (joins && !group->members.empty()) {  // G13
    if (group->protocol_type != consumer_protocol_type)
      return {ErrorCode::group_id_not_found, "The members of this group are no consumers."};
    return {ErrorCode::coordinator_load_in_progress, "This member joins when those of the classic protocol have left."};
  }
  if (request.member_id.empty()) request.member_id = fresh_member_id(request.client_id);
  Known known = nullptr;
  if (auto refusal = identify(group->consumers, request, known)) return std::move(*refusal);
  if (request.epoch < joining_epoch) return consumer_leaves(at, *group, request, effects);

  const Subscription subscription = subscription_after(known, request);
  return serve_consumer(at, *group, request, {request.member_id, subscription, request.reader, known}, directory,
                        effects);
}

ConsumerResponse Coordinator::serve_consumer(At at, Group& group, const ConsumerRequest& request,
                                             const Applicant& applicant, TopicDirectory& directory, Effects& effects) {
  const auto targets = retarget(group, applicant, directory);
  if (!room_for(group, applicant, targets ? targets->partitions : 0)) {
    forget_if_unused(group);
    return {ErrorCode::group_max_size_reached, "The group has too many members, patterns or partitions."};
  }
  if (group.consumers.members.empty()) effects.records.emplace_back(without_members(at, group, group.last_epoch()));
  record_member(group, applicant, effects);
  const std::int32_t epoch = targets ? record_targets(group, applicant, *targets, effects) : group.consumers.epoch;

  static const Consumer newcomer;
  const Consumer& before = applicant.before != nullptr ? applicant.before->second : newcomer;
  // The successor of a static member inherits its partitions, but not its epoch.
  std::optional<Ownership> inherited;
  if (applicant.before != nullptr && applicant.before->first != applicant.id)
    inherited = {joining_epoch, joining_epoch, before.ownership.assigned, before.ownership.revoking};
  const bool moved = targets && targets->changed.contains(applicant.id);
  return advance_consumer(at, group, request,
                          {inherited ? *inherited : before.ownership,
                           moved ? targets->changed.at(applicant.id) : before.target, epoch, applicant.subscription},
                          effects);
}

// Nothing: no target can have changed.
std::optional<Targets> Coordinator::retarget(Group& group, const Applicant& applicant, TopicDirectory& directory) {
  ConsumerGroup& consumers = group.consumers;
  const bool same =
      applicant.before != nullptr && applicant.before->first == applicant.id &&
      wants_the_same(applicant.before->second.subscription, applicant.subscription) &&
      (applicant.subscription.pattern.empty() || consumers.sessions.at(applicant.id).reader == applicant.reader);
  if (same && consumers.target_epoch == consumers.epoch && consumers.settled_for == directory.version())
    return std::nullopt;
  Targets targets = compute_targets(consumers, applicant, directory);
  // The log may refuse this step, so only a result that changes nothing is remembered.
  const bool settled = same && targets.changed.empty();
  consumers.settled_for = settled ? std::optional(directory.version()) : std::nullopt;
  consumers.subscribed = settled ? targets.subscribed : std::nullopt;
  return targets;
}

// G10. A member that asks for nothing new is never refused, although its topics may have grown.
bool Coordinator::room_for(const Group& group, const Applicant& applicant, std::size_t partitions) {
  const ConsumerGroup& consumers = group.consumers;
  const Known before = applicant.before;
  if (before != nullptr && before->second.subscription == applicant.subscription) return true;
  if (before == nullptr && consumers.sessions.size() >= settings_.members_max &&
      !consumers.sessions.contains(applicant.id))
    return false;
  std::size_t replaced = before != nullptr ? subscription_bytes(before->first, before->second.subscription) : 0;
  if (partitions > 0)
    for (const auto& [id, member] : consumers.members) replaced += member.target.size() * assigned_partition_bytes;
  return room_for_pattern(consumers, applicant.subscription.pattern) &&
         room_for(group,
                  subscription_bytes(applicant.id, applicant.subscription) + partitions * assigned_partition_bytes,
                  replaced);
}

void Coordinator::record_member(const Group& group, const Applicant& applicant, Effects& effects) {
  const Known before = applicant.before;
  const bool replaces = before != nullptr && before->first != applicant.id;
  if (replaces) erase_consumer(group, before->first, effects);
  if (before == nullptr || replaces || before->second.subscription != applicant.subscription)
    effects.records.emplace_back(ConsumerRecord<Subscription>{group.id, applicant.id, applicant.subscription});
  if (replaces) effects.records.emplace_back(ConsumerRecord<Target>{group.id, applicant.id, {{before->second.target}}});
}

// Returns the epoch of the targets.
std::int32_t Coordinator::record_targets(const Group& group, const Applicant& applicant, const Targets& targets,
                                         Effects& effects) {
  const ConsumerGroup& consumers = group.consumers;
  const bool outdated = consumers.target_epoch < consumers.epoch;
  const bool wants_other =
      applicant.before == nullptr || !wants_the_same(applicant.before->second.subscription, applicant.subscription);
  if (!outdated && !wants_other && targets.changed.empty()) return consumers.epoch;
  const std::int32_t epoch = outdated && !wants_other ? consumers.epoch : group.last_epoch() + 1;
  effects.records.emplace_back(ConsumerRecord<GroupEpoch>{group.id, {}, {{epoch}}});
  for (const auto& [id, partitions] : targets.changed)
    effects.records.emplace_back(ConsumerRecord<Target>{group.id, id, {{partitions}}});
  effects.records.emplace_back(ConsumerRecord<TargetEpoch>{group.id, {}, {{epoch}}});
  return epoch;
}

ConsumerResponse Coordinator::advance_consumer(At at, Group& group, const ConsumerRequest& request,
                                               const Course& course, Effects& effects) {
  const std::optional<Ownership> next = group.consumers.reconcile(course.from, course.to, course.epoch, request);
  if (next) effects.records.emplace_back(ConsumerRecord<Ownership>{group.id, request.member_id, next});
  const Ownership& ownership = next ? *next : course.from;

  ConsumerSession& session = group.consumers.sessions[request.member_id];
  session.reader = request.reader;
  session.expires_at = at.now + session_timeout_of(course.subscription);
  if (ownership.revoking.empty())
    session.respond_by = never;
  else if (next || session.respond_by == never)
    session.respond_by = at.now + milliseconds(course.subscription.rebalance_timeout_ms);
  watch_consumers(group, std::min(session.expires_at, session.respond_by));

  // Nobody reads a partition from its release until its next owner asks, so that one asks often.
  const bool awaits = ownership.revoking.empty() && ownership.assigned.size() < course.to.size();
  ConsumerResponse response{
      .member_id = request.member_id,
      .epoch = ownership.epoch,
      .heartbeat_interval = awaits ? settings_.awaiting_heartbeat_interval : settings_.consumer_heartbeat_interval};
  if (ownership.assigned != course.from.assigned || may_have_missed_assignment(request, ownership)) {
    Partitions& told = response.assignment.emplace();
    for (const auto& [partition, granted] : ownership.assigned) told.insert(told.end(), partition);
  }
  return response;
}

}  // namespace edgelog::broker::group
