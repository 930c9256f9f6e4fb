// What the driver adds to groups of the consumer protocol: patterns and rights, the feature, pauses, durability.
#include "common/wire/features.h"
#include "tests/unit/cloud-broker/server/handlers/secured_world.h"

namespace edgelog::broker {
namespace {

class ConsumerGroups : public SecuredWorld {
 protected:
  using Beat = wire::ConsumerGroupHeartbeatRequest;
  using Told = wire::ConsumerGroupHeartbeatResponse;

  static Beat joining(const std::string& member, const std::string& pattern) {
    Beat request{"readers", member};
    request.rebalance_timeout_ms = wire::Millis{60'000};
    request.subscribed_topic_regex = pattern;
    request.topic_partitions.emplace();
    return request;
  }
  // Returns the number of topics that the member has afterwards.
  std::size_t follow(Beat& member) {
    const Told told = ask<Told>(member);
    EXPECT_EQ(told.error_code, ErrorCode::none) << told.error_message.value_or("");
    member.member_epoch = told.member_epoch;
    if (told.assignment) member.topic_partitions = told.assignment->topic_partitions;
    return member.topic_partitions->size();
  }
  wire::ConsumerGroupDescribeResponse::Group described() {
    return ask<wire::ConsumerGroupDescribeResponse>(wire::ConsumerGroupDescribeRequest{{"readers"}}).groups.at(0);
  }
  bool has_feature() const { return shard->store().identity().features.contains(wire::consumer_groups_feature); }
};

TEST_F(ConsumerGroups, APatternFollowsWhatItsMemberMayDescribe) {
  for (const char* const topic : {"site.a", "site.b", "other.site.c"}) create_topic(topic);
  grant(Operation::read, Resource::group, "readers");
  grant(Operation::read, Resource::topic, "site.a");
  grant(Operation::read, Resource::topic, "other.site.c");
  connect("plaintext");
  Beat member = joining("one", R"(site\..*)");
  EXPECT_EQ(follow(member), 1U);
  grant(Operation::read, Resource::topic, "site.b");
  EXPECT_EQ(follow(member), 2U);
  grant(Operation::describe, Resource::topic, "site.a", access::Permission::deny);
  EXPECT_EQ(follow(member), 1U);
}

TEST_F(ConsumerGroups, AMemberGetsNoTopicThroughTheRightsOfAnotherWithTheSamePattern) {
  create_topic("secret", 4);
  Beat trusted = joining("trusted", "s.*"), stranger = joining("stranger", "s.*");
  follow(trusted);
  grant(Operation::read, Resource::group, "readers");
  for (int round = 0; round < 3; ++round) {
    connect("plaintext");
    EXPECT_EQ(follow(stranger), 0U);
    EXPECT_EQ(described().error_code, ErrorCode::topic_authorization_failed);
    EXPECT_TRUE(described().members.empty());
    sender = client;
    follow(trusted);
    EXPECT_EQ(trusted.topic_partitions->at(0).partitions.size(), 4U);
  }
}

TEST_F(ConsumerGroups, OnlyAValidJoinEnablesTheFeature) {
  EXPECT_EQ(ask<Told>(joining("one", "(")).error_code, ErrorCode::invalid_regular_expression);
  EXPECT_EQ(ask<Told>(joining("one", ".{900}.{900}")).error_code, ErrorCode::invalid_regular_expression);
  EXPECT_EQ(ask<Told>(Beat{"readers", "one", 3}).error_code, ErrorCode::unknown_member_id);
  EXPECT_FALSE(has_feature());
  EXPECT_EQ(ask<Told>(joining("one", "t")).error_code, ErrorCode::none);
  EXPECT_TRUE(has_feature());
}

TEST_F(ConsumerGroups, AnAssignmentIsToldOnceItIsDurableAndOutlivesTheBroker) {
  create_topic("t");
  Beat member = joining("one", "t");
  const Ticket ticket = send(member, 1);
  shard->end_of_turn(at);
  EXPECT_FALSE(answered(ticket));
  settle();
  const Told told = response<Told>(ticket, 1);
  restart();
  member.member_epoch = told.member_epoch;
  member.topic_partitions = told.assignment.value().topic_partitions;
  EXPECT_EQ(follow(member), 1U);
  EXPECT_EQ(member.member_epoch, told.member_epoch);
  later(seconds(45));
  EXPECT_EQ(described().group_state, "Empty");
}

TEST_F(ConsumerGroups, AMemberThatCannotBeMixedIsToldToWaitOnlyAfterAPause) {
  Beat member = joining("one", "t");
  follow(member);
  wire::JoinGroupRequest join;
  join.group_id = "readers";
  join.session_timeout_ms = wire::Millis{10'000};
  join.protocol_type = "consumer";
  join.protocols.push_back({"range", {}});
  const Ticket ticket = send(join, 5);
  settle();
  EXPECT_FALSE(answered(ticket));
  later(seconds(1));
  EXPECT_EQ(response<wire::JoinGroupResponse>(ticket, 5).error_code, ErrorCode::coordinator_load_in_progress);
  EXPECT_NE(shard->notes().at(0).find("waits with group.protocol=classic"), std::string::npos);
}

TEST_F(ConsumerGroups, MixingIsEnabledWhenTheProtocolsFirstMeetInOneGroup) {
  const auto mixes = [this] { return shard->store().identity().features.contains(wire::mixed_groups_feature); };
  create_topic("t");
  const std::string_view subscription("\0\0\0\0\0\1\0\1t\0\0\0\0", 13);
  wire::JoinGroupRequest join{
      "others", wire::Millis{10'000}, wire::Millis{10'000}, "", {}, "consumer", {{"range", as_bytes(subscription)}},
      {}};
  Beat member = joining("one", "t");
  follow(member);
  EXPECT_EQ(ask<wire::JoinGroupResponse>(join, 3).error_code, ErrorCode::none);
  EXPECT_FALSE(mixes());
  join.group_id = "readers";
  EXPECT_EQ(ask<wire::JoinGroupResponse>(join, 3).error_code, ErrorCode::none);
  EXPECT_TRUE(mixes());
  restart();
  const auto members = described().members;
  ASSERT_EQ(members.size(), 2U);
  EXPECT_EQ(members[0].member_type + members[1].member_type, 1);
}

}  // namespace
}  // namespace edgelog::broker
