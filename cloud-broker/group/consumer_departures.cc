// How members leave a consumer group: by their own word, by an administrator's, or by a timeout. The next heartbeat of
// another member hands out what they had.
#include <algorithm>

#include "cloud-broker/group/coordinator.h"

namespace edgelog::broker::group {

namespace {
// Members that outlive a restore know epochs that the log has lost. None of those may become valid again.
constexpr std::int32_t restore_epoch_leap = 10'000;
constexpr Duration eviction_retry_pause = seconds(1);
}  // namespace

// The classic record says since when the group has been empty, from which its offsets expire, and passes the epoch on
// as the generation.
GroupRecord Coordinator::without_members(At at, const Group& group, std::int32_t epoch) {
  return {group.id, GroupSnapshot{consumer_protocol_type, epoch, std::nullopt, std::nullopt, at.wall, {}}};
}

void Coordinator::erase_consumer(const Group& group, const std::string& id, Effects& effects) {
  effects.records.emplace_back(ConsumerRecord<Ownership>{group.id, id, std::nullopt});
  effects.records.emplace_back(ConsumerRecord<Target>{group.id, id, std::nullopt});
  effects.records.emplace_back(ConsumerRecord<Subscription>{group.id, id, std::nullopt});
}

void Coordinator::evict_consumers(At at, const Group& group, const std::set<std::string>& ids, Effects& effects) {
  if (ids.empty()) return;
  for (const std::string& id : ids) erase_consumer(group, id, effects);
  const std::int32_t epoch = group.last_epoch() + 1;
  effects.records.emplace_back(ConsumerRecord<GroupEpoch>{group.id, {}, {{epoch}}});
  if (ids.size() == group.consumers.members.size()) effects.records.emplace_back(without_members(at, group, epoch));
}

ConsumerResponse Coordinator::consumer_leaves(At at, Group& group, const ConsumerRequest& request,
                                              Effects& effects) const {
  if (request.epoch == leaving_epoch) {
    evict_consumers(at, group, {request.member_id}, effects);
  } else {
    const Ownership& now = group.consumers.members.at(request.member_id).ownership;
    effects.records.emplace_back(
        ConsumerRecord<Ownership>{group.id, request.member_id, {{pausing_epoch, joining_epoch, now.assigned, {}}}});
    group.consumers.sessions.at(request.member_id).expires_at = at.now + settings_.consumer_session_timeout;
  }
  return {.member_id = request.member_id, .epoch = request.epoch};
}

// LeaveGroup, with which administrators remove members of either protocol.
std::vector<ErrorCode> Coordinator::remove_consumers(At at, const Group& group, const std::vector<LeaveMember>& members,
                                                     Effects& effects) {
  std::vector<ErrorCode> errors;
  std::set<std::string> ids;
  for (const LeaveMember& each : members) {
    const auto* const known =
        each.instance_id ? group.consumers.find_instance(*each.instance_id) : group.consumers.find(each.member_id);
    if (known != nullptr && !each.member_id.empty() && each.member_id != known->first)
      errors.push_back(ErrorCode::fenced_instance_id);
    else
      errors.push_back(known != nullptr && ids.insert(known->first).second ? ErrorCode::none
                                                                           : ErrorCode::unknown_member_id);
  }
  evict_consumers(at, group, ids, effects);
  return errors;
}

Duration Coordinator::session_timeout_of(const Subscription& subscription) const {
  if (subscription.classic) return milliseconds(subscription.classic->session_timeout_ms);
  return settings_.consumer_session_timeout;
}

// G7: one timer serves all members, and a heartbeat only moves a deadline.
void Coordinator::watch_consumers(Group& group, Instant when) {
  if (when >= group.consumers.timer_at) return;
  group.consumers.timer_at = when;
  timers_.set(group.consumers.timer, when, Timers::Consumers{&group});
}

void Coordinator::expire_consumers(At at, Group& group, Effects& effects) {
  ConsumerGroup& consumers = group.consumers;
  // Left by joins that the log refused.
  std::erase_if(consumers.sessions, [&](const auto& each) { return !consumers.members.contains(each.first); });
  std::set<std::string> expired;
  Instant next = never;
  for (const auto& [id, session] : consumers.sessions) {
    const Consumer& member = consumers.members.at(id);
    const bool owes = member.subscription.classic || !member.ownership.revoking.empty();
    const Instant due = std::min(session.expires_at, owes ? session.respond_by : never);
    if (due <= at.now) expired.insert(id);
    next = std::min(next, due > at.now ? due : at.now + eviction_retry_pause);
  }
  consumers.timer_at = never;
  watch_consumers(group, next);
  evict_consumers(at, group, expired, effects);
  finish_conversion(at, group, effects);
}

void Coordinator::resume_consumers(At at, Group& group) {
  ConsumerGroup& consumers = group.consumers;
  bool restored = false;
  for (const auto& [id, member] : consumers.members) {
    restored = restored || member.ownership.epoch == joining_epoch;  // see fenced()
    ConsumerSession& session = consumers.sessions[id];
    session.expires_at = at.now + session_timeout_of(member.subscription);
    watch_consumers(group, session.expires_at);
  }
  if (group.is<Stable>() && !group.leader) watch_consumers(group, at.now);  // for finish_conversion()
  if (restored && consumers.epoch < INT32_MAX / 2) consumers.epoch += restore_epoch_leap;
}

const ConsumerGroup* Coordinator::consumer_group(const std::string& id) const {
  const Group* const group = find(id);
  return group != nullptr && group->is_consumer_group() ? &group->consumers : nullptr;
}

ErrorCode Coordinator::check_fetch(const std::string& id, const std::optional<std::string>& member_id,
                                   std::int32_t epoch) const {
  const ConsumerGroup* const group = consumer_group(id);
  if (group == nullptr || (member_id.value_or("").empty() && epoch < 0)) return ErrorCode::none;
  const auto* const member = group->find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (member->second.subscription.classic) return ErrorCode::none;  // as in a classic group
  return member->second.ownership.epoch == epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

}  // namespace edgelog::broker::group
