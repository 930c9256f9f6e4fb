// How a group changes its protocol while its members keep reading: to the consumer protocol when the first such member
// arrives, and back when only classic members are left.
#include <algorithm>
#include <utility>

#include "cloud-broker/group/classic_payloads.h"
#include "cloud-broker/group/coordinator.h"

namespace edgelog::broker::group {

namespace {

// A classic member in the terms of the consumer protocol.
struct Convert {
  Member* member;
  Subscription subscription;
  Partitions assigned, reported;
};

std::optional<Convert> read_convert(const Group& group, Member& member, const TopicDirectory& directory) {
  const auto said = member.protocols.empty() ? std::nullopt : read_subscription(member.protocols.front());
  const auto assignment = read_assignment(group.protocol.value_or(""), member.assignment);
  if (!said || !assignment) return std::nullopt;
  ResolvedPartitions assigned = resolve(*assignment, directory);
  if (!assigned.complete) return std::nullopt;  // Nothing would keep those partitions from a second owner.
  const Subscription subscription{
      .instance_id = member.instance_id,
      .rack = said->rack,
      .client_id = member.client_id,
      .client_host = member.client_host,
      .topics = said->topics,
      .rebalance_timeout_ms = static_cast<std::int32_t>(to_millis(member.rebalance_timeout)),
      .classic = {{static_cast<std::int32_t>(to_millis(member.session_timeout)), member.protocols}}};
  return Convert{&member, subscription, std::move(assigned.partitions), resolve(said->owned, directory).partitions};
}

// G11. A member may be reading what it was last assigned. A cooperative member may also be reading what it reported in
// its last join, since it keeps that during a rebalance. Such a report is outdated if the partition has been assigned
// to another member, or if the member has missed a rebalance since.
void settle_ownership(std::vector<Convert>& converts) {
  std::ranges::sort(converts, std::greater{},
                    [](const Convert& each) { return std::pair(each.member->joined_generation, each.member->order); });
  Partitions taken;
  const auto is_taken = [&](const TopicPartition& partition) { return !taken.insert(partition).second; };
  for (Convert& each : converts) std::erase_if(each.assigned, is_taken);
  for (Convert& each : converts) {
    std::erase_if(each.reported, is_taken);
    each.assigned.merge(each.reported);
  }
}

void record_convert(const Group& group, const Convert& convert, std::int32_t epoch, Effects& effects) {
  const std::string& id = convert.member->id;
  Ownership ownership{epoch, epoch, {}, {}};
  for (const TopicPartition& partition : convert.assigned) ownership.assigned.emplace(partition, epoch);
  effects.records.emplace_back(ConsumerRecord<Subscription>{group.id, id, convert.subscription});
  effects.records.emplace_back(ConsumerRecord<Target>{group.id, id, {{convert.assigned}}});
  effects.records.emplace_back(ConsumerRecord<Ownership>{group.id, id, std::move(ownership)});
}

// Only then do all members have one generation, so that none of them loses its partitions or a commit.
bool only_settled_guests(const ConsumerGroup& group) {
  const auto settled = [&](const auto& each) {
    return each.second.subscription.classic && group.sessions.at(each.first).respond_by == never;
  };
  return std::ranges::all_of(group.members, settled) && std::string_view(group.state_name()) == "Stable";
}

}  // namespace

bool Coordinator::would_mix(const std::string& id, bool classic) const {
  const Group* const group = find(id);
  if (group == nullptr || group->protocol_type != consumer_protocol_type) return false;
  return classic ? !group->consumers.members.empty() : !group->members.empty();
}

void Coordinator::convert_to_consumers(At at, const std::string& id, const TopicDirectory& directory,
                                       Effects& effects) {
  if (!would_mix(id, false)) return;
  Group& group = *find(id);
  std::vector<Convert> converts;
  std::size_t bytes = 0;
  for (auto& [member_id, member] : group.members) {
    std::optional<Convert> convert = read_convert(group, member, directory);
    if (!convert) return;
    bytes += subscription_bytes(member_id, convert->subscription) + convert->assigned.size() * assigned_partition_bytes;
    converts.push_back(std::move(*convert));
  }
  if (!room_for(group, bytes, group.held_bytes())) return;
  settle_ownership(converts);

  const std::int32_t epoch = std::max(group.last_epoch(), 1);
  effects.records.emplace_back(without_members(at, group, epoch));
  for (const Convert& each : converts) {
    record_convert(group, each, epoch, effects);
    hand_over(at, group, *each.member, epoch, effects);
  }
  // The group is one epoch ahead, so every member joins again and reports what it really owns.
  effects.records.emplace_back(ConsumerRecord<TargetEpoch>{group.id, {}, {{epoch}}});
  effects.records.emplace_back(ConsumerRecord<GroupEpoch>{group.id, {}, {{epoch + 1}}});
}

// A waiting join succeeds and its sync asks for another, because some clients report an error of JoinGroup to their
// application.
void Coordinator::hand_over(At at, Group& group, Member& member, std::int32_t epoch, Effects& effects) {
  if (member.joining || member.syncing || member.expires_at == never) touch(at, group, member);
  if (const auto token = std::exchange(member.joining, {}))
    effects.answers.push_back({*token, guest_generation(member.id, epoch, member.protocols.front())});
  if (const auto token = std::exchange(member.syncing, {}))
    effects.answers.push_back({*token, SyncResponse{ErrorCode::rebalance_in_progress, {}, {}, {}}});
  group.consumers.sessions[member.id] = {.expires_at = member.expires_at};
  watch_consumers(group, member.expires_at);
}

void Coordinator::convert_to_classic(At at, Group& group, const TopicDirectory& directory, Effects& effects) {
  const ConsumerGroup& consumers = group.consumers;
  if (!only_settled_guests(consumers)) return;
  const Protocol* const common =
      consumers.common_protocol(consumers.members.begin()->second.subscription.classic->protocols, nullptr);
  if (common == nullptr) return;
  GroupSnapshot snapshot{consumer_protocol_type, consumers.epoch, common->name, std::nullopt, at.wall, {}};
  for (const auto& [id, member] : consumers.members) {
    const Subscription& said = member.subscription;
    const Protocol& protocol = *said.classic->find(common->name);
    snapshot.members.push_back({id, said.instance_id, said.client_id, said.client_host, said.rebalance_timeout_ms,
                                said.classic->session_timeout_ms, protocol.metadata,
                                write_assignment(protocol, member.ownership.assigned, directory)});
    erase_consumer(group, id, effects);
  }
  effects.records.emplace_back(GroupRecord{group.id, std::move(snapshot)});
  watch_consumers(group, at.now);  // for finish_conversion(), once the records are replayed
}

// The converted group has no leader. It needs one, since only a leader notices new partitions.
void Coordinator::finish_conversion(At at, Group& group, Effects& effects) {
  for (auto& [id, member] : group.members)
    if (!member.timer.set()) touch(at, group, member);
  if (group.is<Stable>() && !group.leader) begin_rebalance(at, group, effects);
}

}  // namespace edgelog::broker::group
