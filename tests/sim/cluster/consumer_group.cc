#include "tests/sim/cluster/consumer_group.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/wire/offset_commit.h"

namespace edgelog::sim::cluster {

ConsumerGroup::ConsumerGroup(ClientWorld world, const std::map<std::string, Uuid>& topics, const bool& restored)
    : world_(std::move(world)),
      topics_(topics),
      restored_(restored),
      classic_quarters_(world_.random.below(4)),
      members_(static_cast<std::size_t>(world_.random.between(2, 5))) {
  for (std::size_t index = 0; index < members_.size(); ++index) {
    Member& member = members_[index];
    member.caller = std::make_unique<Caller>(world_.events, world_.net, world_.random);
    member.name = fmt::format("consumer{}", index);
    if (world_.random.chance(1, 3)) member.instance = member.name;
    member.protocol = draw_protocol();
    act_after(member, milliseconds(world_.random.between(0, 3'000)));
  }
}

ConsumerGroup::Protocol ConsumerGroup::draw_protocol() {
  if (world_.random.below(4) >= classic_quarters_) return Protocol::consumer;
  return world_.random.chance(1, 2) ? Protocol::eager : Protocol::cooperative;
}

void ConsumerGroup::act_after(Member& member, Duration pause) {
  if (!stopped_) world_.events.after(pause, [this, &member] { act(member); });
}

void ConsumerGroup::act(Member& member) {
  if (world_.events.now() >= member.reads_until && member.epoch > 0) drop_all(member);
  if (!calm_ && world_.random.chance(1, 25) && change(member)) return;
  if (member.protocol != Protocol::consumer) return act_classically(member);
  if (world_.random.chance(2, 3)) follow(member);  // otherwise it is still busy with its records
  member.caller->call<Response>(
      member.broker, next_heartbeat(member), 1, heartbeat_timeout,
      [this, &member, sent = world_.events.now()](const Response* response) { answered(member, sent, response); });
}

// True: the member has ended, and returns with another id.
bool ConsumerGroup::change(Member& member) {
  member.says_all = true;
  const std::uint64_t what = world_.random.below(8);
  if (what < 2) member.by_pattern = !member.by_pattern;
  if (what == 2) member.by_range = !member.by_range;
  if (what <= 2) return false;
  if (what > 3 && member.protocol != Protocol::consumer) {
    leave_classically(member);
  } else if (what > 3) {
    const wire::ConsumerGroupHeartbeatRequest leave{group_id, member.id(), member.instance ? -2 : -1, member.instance};
    member.caller->call<Response>(member.broker, leave, 1, heartbeat_timeout, [](const Response*) {});
  }
  world_.say(fmt::format("{} {}", member.id(), what > 3 ? "leaves" : "dies"));
  drop_all(member);
  ++member.lives;
  member.given_id.clear();
  member.protocol = draw_protocol();
  act_after(member, milliseconds(world_.random.between(10, 3'000)));
  return true;
}

wire::ConsumerGroupHeartbeatRequest ConsumerGroup::next_heartbeat(Member& member) {
  wire::ConsumerGroupHeartbeatRequest request{group_id, member.id(), member.epoch, member.instance};
  if (member.says_all) {
    request.rebalance_timeout_ms = wire::Millis{30'000};
    request.subscribed_topic_names = std::vector<std::string>(member.by_pattern ? 0 : 1, "events");
    request.subscribed_topic_regex = member.by_pattern ? "[^_].*" : "";
    request.server_assignor = member.by_range ? "range" : "uniform";
  }
  if (!member.says_all && member.reported == member.owned) return request;
  member.reported = member.owned;
  auto& owned = request.topic_partitions.emplace();
  for (const auto& [topic, index] : member.owned) owned.push_back({topic, {index}});
  return request;
}

wire::ErrorCode ConsumerGroup::outcome(Member& member, const char* request, std::optional<wire::ErrorCode> received) {
  const bool lost = !received || (!calm_ && world_.random.chance(1, 8));
  const wire::ErrorCode error = lost ? wire::ErrorCode::network_exception : *received;
  if (member.protocol != Protocol::consumer && member.reads_until <= world_.events.now()) {
    member.owned.clear();
    member.must_join = true;
  }
  world_.say(fmt::format("{} of {} in epoch {} with {} partitions: {}", request, member.id(), member.epoch,
                         member.owned.size(), wire::error_name(error)));
  if (!received || received == wire::ErrorCode::not_coordinator)
    member.broker = static_cast<int>(world_.random.between(0, world_.net.size() - 1));
  return error;
}

void ConsumerGroup::answered(Member& member, Instant sent, const Response* response) {
  using wire::ErrorCode;
  const ErrorCode error = outcome(member, "consumer heartbeat", response);
  member.says_all = error != ErrorCode::none;
  if (error == ErrorCode::none) {
    member.epoch = response->member_epoch;
    member.reads_until = sent + reading_lease;
    if (response->assignment) {
      member.told.clear();
      for (const auto& topic : response->assignment->topic_partitions)
        for (const PartitionIndex index : topic.partitions) member.told.emplace(topic.topic_id, index);
      // It may be slow to let go, but it takes up what is new at once.
      for (const Place& place : member.told) acquire(member, place);
    }
  } else if (error == ErrorCode::unknown_member_id || error == ErrorCode::fenced_member_epoch) {
    world_.checker.expect(restored_ || member.reads_until <= world_.events.now(), Check::kept, [&] {
      return fmt::format("{} got {} within its session", member.id(), wire::error_name(error));
    });
    drop_all(member);
  }
  act_after(member, milliseconds(world_.random.between(5, error == ErrorCode::none ? 400 : 100)));
}

void ConsumerGroup::follow(Member& member) {
  std::erase_if(member.owned, [&](const Place& place) { return !member.told.contains(place); });
}

void ConsumerGroup::acquire(Member& member, const Place& place) {
  if (!member.owned.insert(place).second) return;
  // A restore empties a classic group at once, while its members may still be reading.
  const bool excused = restored_ && classic_quarters_ > 0;
  for (const Member& other : members_) {
    const bool reads = &other != &member && other.owned.contains(place) && other.reads_until > world_.events.now();
    world_.checker.expect(!reads || excused, Check::one_owner, [&] {
      return fmt::format("{} was given partition {}, which {} reads", member.id(), place.second.value(), other.id());
    });
  }
  const Claim before = std::exchange(last_owners_[place], {member.id(), member.epoch});
  if (!before.member.empty() && before.member != member.id()) commit_as_zombie(member.broker, place, before);
}

void ConsumerGroup::drop_all(Member& member) {
  member.owned.clear();
  member.told.clear();
  member.epoch = 0;
  member.says_all = member.must_join = true;
  member.reads_until = {};
}

// A commit of the previous owner that arrives late, as that of a stalled transaction can.
void ConsumerGroup::commit_as_zombie(int broker, const Place& place, const Claim& claim) {
  const auto topic = std::ranges::find(topics_, place.first, &std::map<std::string, Uuid>::value_type::second);
  if (topic == topics_.end()) return;
  wire::OffsetCommitRequest request;
  request.group_id = group_id;
  request.member_id = claim.member;
  request.generation_id = claim.epoch;
  request.topics.push_back({topic->first, {{place.second, Offset{0}}}});
  zombie_.call<wire::OffsetCommitResponse>(
      broker, request, 9, heartbeat_timeout, [this, claim](const wire::OffsetCommitResponse* response) {
        if (response == nullptr) return;
        world_.checker.expect(response->topics.at(0).partitions.at(0).error_code != wire::ErrorCode::none,
                              Check::fenced,
                              [&] { return fmt::format("{} committed in epoch {}", claim.member, claim.epoch); });
      });
}

bool ConsumerGroup::read_all(const std::string& topic, int partitions) const {
  if (!topics_.contains(topic)) return false;
  for (int index = 0; index < partitions; ++index) {
    const Place place{topics_.at(topic), PartitionIndex{index}};
    const auto reads = [&](const Member& each) { return each.owned.contains(place) && each.told.contains(place); };
    if (std::ranges::none_of(members_, reads)) return false;
  }
  return true;
}

}  // namespace edgelog::sim::cluster
