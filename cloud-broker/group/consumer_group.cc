#include "cloud-broker/group/consumer_group.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/group/assignors.h"

namespace edgelog::broker::group {

namespace {

// A member that does not say what it owns may still own anything.
bool may_own_any(const std::optional<Partitions>& owned, const Grants& grants) {
  if (grants.empty()) return false;
  return !owned || std::ranges::any_of(grants, [&](const auto& each) { return owned->contains(each.first); });
}

bool granted_by(const Ownership& ownership, const TopicPartition& partition, std::int32_t epoch) {
  for (const Grants* const grants : {&ownership.assigned, &ownership.revoking})
    if (const auto grant = grants->find(partition); grant != grants->end()) return grant->second <= epoch;
  return false;
}

}  // namespace

std::size_t subscription_bytes(const std::string& member_id, const Subscription& subscription) {
  std::size_t sum = sizeof(Consumer) + sizeof(ConsumerSession) + 2 * member_id.size() + subscription.client_id.size() +
                    subscription.pattern.size() + subscription.instance_id.value_or("").size() +
                    subscription.rack.value_or("").size();
  for (const std::string& topic : subscription.topics) sum += sizeof(std::string) + topic.size();
  if (subscription.classic)
    for (const Protocol& each : subscription.classic->protocols)
      sum += sizeof each + each.name.size() + each.metadata.size();
  return sum;
}

Ownership fenced(Ownership ownership) {
  ownership.revoking.merge(ownership.assigned);
  return {joining_epoch, joining_epoch, {}, std::move(ownership.revoking)};
}

std::string_view choose_assignor(const std::vector<const Subscription*>& subscriptions) {
  const auto votes = [&](std::string_view name) {
    return std::ranges::count_if(subscriptions, [&](const Subscription* each) { return each->assignor == name; });
  };
  const auto for_range = votes(range_assignor);
  return for_range > 0 && for_range >= votes(uniform_assignor) ? range_assignor : uniform_assignor;
}

void ConsumerGroup::replay(const ConsumerRecord<GroupEpoch>& record) {
  epoch = record.value.value_or(GroupEpoch{}).epoch;
}

void ConsumerGroup::replay(const ConsumerRecord<TargetEpoch>& record) {
  target_epoch = record.value.value_or(TargetEpoch{}).epoch;
}

void ConsumerGroup::replay(const ConsumerRecord<Subscription>& record) {
  if (record.value) {
    members[record.member].subscription = *record.value;
  } else if (const auto gone = members.extract(record.member)) {
    count_owner(gone.mapped().ownership, -1);
    sessions.erase(record.member);
  }
}

void ConsumerGroup::replay(const ConsumerRecord<Target>& record) {
  if (record.value || members.contains(record.member))
    members[record.member].target = record.value.value_or(Target{}).partitions;
}

void ConsumerGroup::replay(const ConsumerRecord<Ownership>& record) {
  if (!record.value && !members.contains(record.member)) return;
  Ownership& ownership = members[record.member].ownership;
  count_owner(ownership, -1);
  ownership = record.value.value_or(Ownership{});
  count_owner(ownership, 1);
}

void ConsumerGroup::count_owner(const Ownership& ownership, int change) {
  for (const Grants* const grants : {&ownership.assigned, &ownership.revoking})
    for (const auto& [partition, granted] : *grants)
      if ((owners[partition] += change) == 0) owners.erase(partition);
}

const ConsumerGroup::Members::value_type* ConsumerGroup::find(const std::string& member_id) const {
  const auto found = members.find(member_id);
  return found == members.end() ? nullptr : &*found;
}

const ConsumerGroup::Members::value_type* ConsumerGroup::find_instance(const std::string& instance_id) const {
  const auto found = std::ranges::find_if(
      members, [&](const auto& each) { return each.second.subscription.instance_id == instance_id; });
  return found == members.end() ? nullptr : &*found;
}

const char* ConsumerGroup::state_name() const {
  if (members.empty()) return "Empty";
  if (epoch > target_epoch) return "Assigning";
  const bool stable = std::ranges::all_of(members, [this](const auto& each) {
    const Ownership& ownership = each.second.ownership;
    return ownership.epoch == target_epoch && ownership.assigned.size() == each.second.target.size();
  });
  return stable ? "Stable" : "Reconciling";
}

std::string_view ConsumerGroup::assignor() const {
  std::vector<const Subscription*> subscriptions;
  subscriptions.reserve(members.size());
  for (const auto& [id, member] : members) subscriptions.push_back(&member.subscription);
  return choose_assignor(subscriptions);
}

std::size_t ConsumerGroup::held_bytes() const {
  std::size_t sum = 0;
  for (const auto& [id, member] : members)
    sum += subscription_bytes(id, member.subscription) + member.target.size() * assigned_partition_bytes;
  return sum;
}

// G11. A member first gives up what it is to lose. Only then does it take the target's epoch, and with it each
// partition that nobody has.
std::optional<Ownership> ConsumerGroup::reconcile(const Ownership& now, const Partitions& target,
                                                  std::int32_t epoch_of_target, const ConsumerRequest& request) const {
  if (now.epoch == epoch_of_target && now.assigned.size() == target.size()) return std::nullopt;
  if (may_own_any(request.owned, now.revoking)) return std::nullopt;
  Ownership next{now.epoch, request.epoch, {}, {}};
  for (const auto& grant : now.assigned) (target.contains(grant.first) ? next.assigned : next.revoking).insert(grant);
  if (may_own_any(request.owned, next.revoking)) {
    // G12: what it has just released needs a new epoch. The target has changed twice, so this stays below its epoch.
    if (!now.revoking.empty()) ++next.epoch;
    return next;
  }
  next.revoking.clear();
  next.epoch = epoch_of_target;
  for (const TopicPartition& partition : target)
    if (!owners.contains(partition) || now.revoking.contains(partition)) next.assigned.emplace(partition, next.epoch);
  if (next.epoch == now.epoch && next.assigned == now.assigned) return std::nullopt;
  return next;
}

ErrorCode ConsumerGroup::check_classic_member(const Who& who) const {
  const auto* member = find(who.member_id);
  if (who.instance_id && (member == nullptr || member->second.subscription.instance_id != who.instance_id))
    return find_instance(*who.instance_id) != nullptr ? ErrorCode::fenced_instance_id : ErrorCode::unknown_member_id;
  return member != nullptr && member->second.subscription.classic ? ErrorCode::none : ErrorCode::unknown_member_id;
}

const Protocol* ConsumerGroup::common_protocol(const std::vector<Protocol>& protocols,
                                               const Members::value_type* except) const {
  const auto found = std::ranges::find_if(protocols, [&](const Protocol& wanted) {
    return std::ranges::all_of(members, [&](const auto& each) {
      const auto& classic = each.second.subscription.classic;
      return &each == except || !classic || classic->find(wanted.name) != nullptr;
    });
  });
  return found == protocols.end() ? nullptr : &*found;
}

// KIP-1251: a commit that crosses a heartbeat has an old epoch, which is harmless for partitions that have not moved.
ErrorCode ConsumerGroup::check_commit(const CommitRequest& request) const {
  const Who& who = request.who;
  const bool in_transaction = request.producer != no_producer;
  if (who.generation < 0 && members.empty()) return ErrorCode::none;
  if (in_transaction && who.generation < 0 && who.member_id.empty() && !who.instance_id) return ErrorCode::none;
  const auto* const member = find(who.member_id);
  // A replaced classic member that is told UNKNOWN_MEMBER_ID would join again, and so replace its successor.
  if (member == nullptr) return check_classic_member(who);
  const bool guest = member->second.subscription.classic.has_value();
  if (!request.knows_member_epoch && !guest) return ErrorCode::unsupported_version;
  const Ownership& ownership = member->second.ownership;
  const auto still_owned = [&](const CommitPartition& each) {
    return granted_by(ownership, {each.offset.topic_id, each.partition}, who.generation);
  };
  if ((who.generation == ownership.epoch && ownership.epoch != joining_epoch) ||
      (who.generation < ownership.epoch && std::ranges::all_of(request.partitions, still_owned)))
    return ErrorCode::none;
  if (guest && !in_transaction && who.generation > ownership.epoch && ownership.epoch != joining_epoch)
    return ErrorCode::rebalance_in_progress;  // a generation that an earlier coordinator began and never stored
  return in_transaction || guest ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

}  // namespace edgelog::broker::group
