// The members of the simulated group that speak the classic protocol. An eager one gives up everything before it joins.
// A cooperative one keeps reading, and joins again after it has given up what it lost.
#include <fmt/format.h>

#include <algorithm>

#include "common/wire/heartbeat.h"
#include "common/wire/leave_group.h"
#include "tests/sim/cluster/consumer_group.h"
#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

namespace {

constexpr Duration rebalance_wait = seconds(12);  // for the response to a join or a sync

// ConsumerProtocolSubscription and ConsumerProtocolAssignment in version 1, apart from the broker's own code for them.
struct TopicShare {
  std::string topic;
  std::vector<PartitionIndex> partitions;
  static void describe(auto& v, auto& m) {
    v.field(m.topic);
    v.field(m.partitions);
  }
};
struct SubscriptionV1 {
  std::int16_t version = 1;
  std::vector<std::string> topics{events_topic};
  std::int32_t user_data_bytes = -1;
  std::vector<TopicShare> owned;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.topics);
    v.field(m.user_data_bytes);
    v.field(m.owned);
  }
};
struct AssignmentV1 {
  std::int16_t version = 1;
  std::vector<TopicShare> topics;
  std::int32_t user_data_bytes = -1;
  static void describe(auto& v, auto& m) {
    v.field(m.version);
    v.field(m.topics);
    v.field(m.user_data_bytes);
  }
};

Buffer payload_bytes(const auto& payload) {
  Buffer out;
  wire::Encoder(out, 0, false).field(payload);
  return out;
}

template <class Payload>
Payload payload_from(Bytes bytes) {
  Payload payload;
  wire::Decoder(bytes, 0, false).field(payload);
  return payload;
}

// The leader's assignor. As in KIP-429, a partition that another member still reports goes to nobody in this round.
std::vector<Buffer> assign_cooperatively(const std::vector<wire::JoinGroupResponse::Member>& members) {
  std::map<PartitionIndex, std::set<std::size_t>> holders;
  for (std::size_t i = 0; i < members.size(); ++i)
    for (const TopicShare& share : payload_from<SubscriptionV1>(members[i].metadata).owned)
      for (const PartitionIndex index : share.partitions) holders[index].insert(i);
  std::vector<AssignmentV1> shares(members.size(), {1, {{events_topic, {}}}, -1});
  for (std::int32_t number = 0; number < events_partitions; ++number) {
    const std::size_t owner = static_cast<std::size_t>(number) % members.size();
    std::set<std::size_t>& others = holders[PartitionIndex{number}];
    others.erase(owner);
    if (others.empty()) shares[owner].topics[0].partitions.emplace_back(number);
  }
  std::vector<Buffer> encoded;
  encoded.reserve(shares.size());
  for (const AssignmentV1& share : shares) encoded.push_back(payload_bytes(share));
  return encoded;
}

}  // namespace

void ConsumerGroup::act_classically(Member& member) {
  if (!topics_.contains(events_topic)) return act_after(member, milliseconds(100));
  if (member.must_join) return join(member);
  const wire::HeartbeatRequest request{group_id, member.epoch, member.given_id, member.instance};
  member.caller->call<wire::HeartbeatResponse>(
      member.broker, request, 3, heartbeat_timeout,
      [this, &member, sent = world_.events.now()](const wire::HeartbeatResponse* response) {
        const wire::ErrorCode error = outcome(member, "heartbeat", response);
        if (error == wire::ErrorCode::none) member.reads_until = sent + reading_lease;
        go_on_classically(member, error);
      });
}

void ConsumerGroup::join(Member& member) {
  if (member.protocol == Protocol::eager) member.told.clear();
  follow(member);
  SubscriptionV1 subscription;
  for (const Place& place : member.owned) subscription.owned.push_back({events_topic, {place.second}});
  const Buffer metadata = payload_bytes(subscription);
  const wire::JoinGroupRequest request{
      group_id,        wire::Millis{6'000}, wire::Millis{10'000},          member.given_id,
      member.instance, "consumer",          {{"sticky", Bytes(metadata)}}, {}};
  member.caller->call<wire::JoinGroupResponse>(
      member.broker, request, 5, rebalance_wait, [this, &member](const wire::JoinGroupResponse* response) {
        const wire::ErrorCode error = outcome(member, "join", response);
        if (error == wire::ErrorCode::none || error == wire::ErrorCode::member_id_required)
          member.given_id = response->member_id;
        if (error != wire::ErrorCode::none) return go_on_classically(member, error);
        member.epoch = response->generation_id;
        sync(member, *response);
      });
}

void ConsumerGroup::sync(Member& member, const wire::JoinGroupResponse& joined) {
  wire::SyncGroupRequest request{group_id, member.epoch, member.given_id, member.instance, "consumer", "sticky", {}};
  const bool leads = joined.leader == member.given_id;
  const std::vector<Buffer> shares = leads ? assign_cooperatively(joined.members) : std::vector<Buffer>{};
  for (std::size_t i = 0; i < shares.size(); ++i)
    request.assignments.push_back({joined.members[i].member_id, shares[i]});
  std::size_t assigned = 0;
  for (const Buffer& share : shares) assigned += payload_from<AssignmentV1>(share).topics[0].partitions.size();
  const bool withheld = leads && assigned < events_partitions;
  member.caller->call<wire::SyncGroupResponse>(
      member.broker, request, 5, rebalance_wait,
      [this, &member, leads, withheld, sent = world_.events.now()](const wire::SyncGroupResponse* response) {
        const wire::ErrorCode error = outcome(member, leads ? "leader's sync" : "sync", response);
        if (error == wire::ErrorCode::none) take_assignment(member, sent, response->assignment);
        // With real clients, whoever loses a partition joins again. Here it may have dropped that partition already.
        if (withheld) member.must_join = true;
        go_on_classically(member, error);
      });
}

void ConsumerGroup::take_assignment(Member& member, Instant sent, Bytes assignment) {
  member.reads_until = sent + reading_lease;
  member.told.clear();
  for (const TopicShare& share : payload_from<AssignmentV1>(assignment).topics)
    for (const PartitionIndex index : share.partitions) member.told.emplace(topics_.at(share.topic), index);
  member.must_join = !std::ranges::includes(member.told, member.owned);
  if (member.reads_until <= world_.events.now()) return drop_all(member);
  for (const Place& place : member.told) acquire(member, place);
}

void ConsumerGroup::go_on_classically(Member& member, wire::ErrorCode error) {
  using enum wire::ErrorCode;
  if (error == rebalance_in_progress) member.must_join = true;
  if (error == unknown_member_id || error == illegal_generation || error == fenced_instance_id) {
    world_.checker.expect(
        restored_ || member.owned.empty() || member.reads_until <= world_.events.now(), Check::kept,
        [&] { return fmt::format("{} got {} within its session", member.id(), wire::error_name(error)); });
    drop_all(member);
    if (error != illegal_generation) member.given_id.clear();
  }
  act_after(member, milliseconds(world_.random.between(5, error == none ? 400 : 100)));
}

// A static member says nothing, so that its successor finds its partitions.
void ConsumerGroup::leave_classically(Member& member) {
  if (member.instance || member.given_id.empty()) return;
  const wire::LeaveGroupRequest request{group_id, member.given_id, {}};
  member.caller->call<wire::LeaveGroupResponse>(member.broker, request, 2, heartbeat_timeout,
                                                [](const wire::LeaveGroupResponse*) {});
}

}  // namespace edgelog::sim::cluster
