// Groups of the consumer protocol. tests/compat compares the everyday answers with Apache Kafka's; this has what needs
// time, a restart or a log that refuses.
#include "tests/unit/cloud-broker/group/consumers_harness.h"

namespace edgelog::broker::group {
namespace {

TEST_F(Consumers, APartitionMovesOnlyAfterItsOwnerReportsItGoneAndTheNextOwnerAsksOften) {
  EXPECT_EQ(follow(one), 4U);
  EXPECT_EQ(follow(two), 0U);
  EXPECT_EQ(send(two).heartbeat_interval, settings.awaiting_heartbeat_interval);
  EXPECT_EQ(send(one).assignment->size(), 2U);
  send(one);  // it still reports all four
  send({.group = group, .member_id = "one", .epoch = one.epoch});
  EXPECT_EQ(follow(two), 0U);
  follow(one);
  follow(one);
  EXPECT_EQ(follow(two), 2U);
  EXPECT_EQ(send(two).heartbeat_interval, settings.consumer_heartbeat_interval);
  EXPECT_STREQ(consumers().state_name(), "Stable");
}

TEST_F(Consumers, ASettledGroupWritesNothingAlsoAfterARestartOnACompactedLog) {
  settle_both();
  compact();
  const std::size_t written = log.size();
  restart();
  const Partitions before = *one.owned;
  settle_both();
  EXPECT_EQ(*one.owned, before);
  EXPECT_EQ(log.size(), written);
}

TEST_F(Consumers, ARestartDuringARevocationDoesNotFreeThePartitions) {
  follow(one);
  follow(two);
  send(one);
  compact();
  restart();
  EXPECT_EQ(follow(two), 0U);
  settle_both();
  EXPECT_EQ(two.owned->size(), 2U);
}

TEST_F(Consumers, AMemberThatDoesNotRevokeInTimeIsRemovedAlthoughItSendsHeartbeats) {
  follow(one);
  follow(two);
  for (int second = 0; second < 20; ++second) {
    EXPECT_EQ(send(one).error, ErrorCode::none);
    later(seconds(1));
  }
  EXPECT_EQ(send(one).error, ErrorCode::unknown_member_id);
  EXPECT_EQ(follow(two), 4U);
}

TEST_F(Consumers, ASilentOrPausedMemberLosesItsPartitionsWhenItsSessionEnds) {
  two.instance_id = "host";
  settle_both();
  two.epoch = pausing_epoch;
  send(two);
  later(seconds(44));
  EXPECT_EQ(follow(one), 2U);
  later(seconds(1));
  EXPECT_EQ(follow(one), 4U);
  later(seconds(46));
  EXPECT_STREQ(consumers().state_name(), "Empty");
  EXPECT_EQ(coordinator->timers(), 1U);  // that of the offsets
}

TEST_F(Consumers, AfterARestoreMembersJoinAgainAndKeepTheirPartitionsButNoEpochOfBeforeCommits) {
  two.instance_id = "host";
  settle_both();
  for (Record& record : log)
    if (auto* const part = std::get_if<ConsumerRecord<Ownership>>(&record)) part->value = fenced(*part->value);
  restart();
  EXPECT_EQ(send(one).error, ErrorCode::fenced_member_epoch);
  EXPECT_EQ(commit({"one", {}, joining_epoch}, 5), ErrorCode::stale_member_epoch);
  const std::int32_t before = one.epoch;
  one = consumer("one");
  EXPECT_EQ(follow(one), 2U);
  ConsumerRequest heir = consumer("heir");
  heir.instance_id = "host";
  EXPECT_EQ(follow(heir), 2U);
  const CommittedOffset offset{.topic_id = one.owned->begin()->topic};
  for (const std::int32_t epoch : {before, before + 100, one.epoch}) {
    const CommitRequest request{group, {"one", {}, epoch}, {{"t", one.owned->begin()->index, offset}}};
    EXPECT_EQ(consumers().check_commit(request) == ErrorCode::none, epoch == one.epoch);
  }
}

TEST_F(Consumers, AMemberSurvivesSeveralLostResponses) {
  settle_both();
  for (const char* const name : {"x", "y", "z"}) {
    ConsumerRequest passer = consumer(name);
    passer.topics = {{"absent"}};
    follow(passer);
    EXPECT_GT(send(one).epoch, one.epoch);
  }
  EXPECT_EQ(follow(one), 2U);
}

TEST_F(Consumers, AStaticMemberMayRepeatItsJoin) {
  one.instance_id = "host";
  send(one);
  EXPECT_EQ(follow(one), 4U);
}

TEST_F(Consumers, AStepThatTheLogRefusedIsDecidedAgain) {
  send(one, false);
  EXPECT_EQ(follow(one), 4U);
  one.topics->push_back("later");
  follow(one);
  follow(one);
  topics.add("later", 2);
  EXPECT_EQ(send(one, false).assignment->size(), 6U);
  EXPECT_EQ(follow(one), 6U);
}

TEST_F(Consumers, AfterARestartAPatternKeepsItsPartitionsUntilItsMemberIsHeardAgain) {
  two.topics.reset();
  two.pattern = "t";
  settle_both();
  restart();
  EXPECT_EQ(follow(one), 2U);
  topics.add("t2", 2);
  settle_both();
  EXPECT_EQ(one.owned->size(), 3U);
  EXPECT_EQ(two.owned->size(), 3U);
}

TEST_F(Consumers, OffsetsStayWhileTheirTopicIsReadAndExpireAWeekAfterTheLastMemberLeft) {
  settings.consumer_session_timeout = seconds(100 * 24 * 3600);
  start();
  follow(one);
  follow(one);
  commit({"one", {}, one.epoch}, 5);
  commit({"one", {}, one.epoch}, 6, "dropped");
  later(seconds(8 * 24 * 3600));
  EXPECT_EQ(committed("dropped"), -1);
  leave_group(one);
  later(seconds(6 * 24 * 3600));
  EXPECT_EQ(committed(), 5);
  later(seconds(2 * 24 * 3600));
  compact();
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(coordinator->groups(), 0U);
}

TEST_F(Consumers, WithoutMixingEachProtocolWaitsForTheOtherAndTheOffsetsSurviveBothChanges) {
  const std::string old = settle_one();
  commit({old, {}, 1}, 5);
  EXPECT_EQ(send(one).error, ErrorCode::coordinator_load_in_progress);
  leave({{old, {}}});
  EXPECT_EQ(follow(one), 4U);
  EXPECT_EQ(joined(join(request(""))).error, ErrorCode::coordinator_load_in_progress);
  compact();
  restart();
  EXPECT_EQ(coordinator->list().at(0).type, "consumer");
  leave_group(one);
  std::string id;
  const std::int32_t generation = joined(enter(id)).generation;
  EXPECT_GT(generation, one.epoch);
  sync(id, generation);
  compact();
  restart();
  EXPECT_EQ(coordinator->list().at(0).type, "classic");
  EXPECT_EQ(committed(), 5);
  EXPECT_EQ(send(one).error, ErrorCode::unknown_member_id);
}

TEST_F(Consumers, MembersPatternsAndPartitionsAreLimited) {
  settings.members_max = 101;
  settings.member_bytes_max = 1 << 20;
  start();
  topics.add("huge", 10'000);
  two.topics = {{"huge"}};
  EXPECT_EQ(send(two).error, ErrorCode::group_max_size_reached);
  EXPECT_EQ(coordinator->groups(), 0U);
  for (int number = 0; number <= 100; ++number) {
    ConsumerRequest matcher = consumer(std::to_string(number));
    matcher.pattern = matcher.member_id;
    EXPECT_EQ(send(matcher).error, number < 100 ? ErrorCode::none : ErrorCode::group_max_size_reached);
  }
  follow(one);
  EXPECT_EQ(send(consumer("too many")).error, ErrorCode::group_max_size_reached);
}

}  // namespace
}  // namespace edgelog::broker::group
