// Groups with members of both protocols.
#include "cloud-broker/group/classic_payloads.h"
#include "common/wire/codec.h"
#include "tests/unit/cloud-broker/group/consumers_harness.h"

namespace edgelog::broker::group {
namespace {

using Numbers = std::vector<int>;

std::vector<NamedPartitions> of_topic_t(const Numbers& numbers) {
  std::vector<NamedPartitions> named{{"t", {}}};
  for (const int number : numbers) named[0].indexes.emplace_back(number);
  return named;
}

Buffer subscription_payload(const Numbers& owned, const std::string& topic = "t", std::string_view user_data = {}) {
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  encoder.field(std::int16_t{1});
  encoder.field(std::vector{topic});
  encoder.field(as_bytes(user_data));
  encoder.field(of_topic_t(owned));
  return out;
}

Buffer assignment_payload(const Numbers& numbers) {
  Buffer out;
  wire::Encoder encoder(out, 0, false);
  encoder.field(std::int16_t{1});
  encoder.field(of_topic_t(numbers));
  encoder.field(std::int32_t{-1});
  return out;
}

class Mixed : public Consumers {
 protected:
  struct Classic {
    std::string id = {};
    std::optional<std::string> instance = {};
    bool cooperative = false;
    std::int32_t generation = -1;
    Numbers owned = {};
    Who who() const { return {id, instance, generation}; }
  };

  static JoinRequest join_of(Classic& client) {
    if (!client.cooperative) client.owned.clear();
    JoinRequest wanted = request(client.id, {{"sticky", subscription_payload(client.owned)}});
    wanted.who.instance_id = client.instance;
    wanted.may_mix = true;
    return wanted;
  }
  Token begin_join(Classic& client) {
    return client.id.empty() && !client.instance ? enter(client.id, join_of(client)) : join(join_of(client));
  }
  ErrorCode finish_join(Classic& client, Token token, std::map<std::string, Buffer> shares = {}) {
    const JoinResponse response = joined(token);
    EXPECT_EQ(response.error, ErrorCode::none);
    client.id = response.member_id;
    client.generation = response.generation;
    const SyncResponse told = synced(sync(client.id, client.generation, std::move(shares), client.instance));
    if (told.error != ErrorCode::none) return told.error;
    client.owned.clear();
    const std::vector<NamedPartitions> named = read_assignment("sticky", told.assignment).value();
    for (const NamedPartitions& topic : named)
      for (const PartitionIndex index : topic.indexes) client.owned.push_back(index.value());
    return ErrorCode::none;
  }
  // Returns how many partitions it then has.
  std::size_t rejoin(Classic& client) {
    EXPECT_EQ(finish_join(client, begin_join(client)), ErrorCode::none);
    return client.owned.size();
  }
  void own_all(Classic& client) {
    const Token token = begin_join(client);
    finish_join(client, token, {{joined(token).member_id, assignment_payload({0, 1, 2, 3})}});
  }
  void convert(bool log_takes_it = true) {
    Effects effects;
    coordinator->convert_to_consumers(at, group, topics, effects);
    if (log_takes_it) take(effects);
  }
  void mix() {
    own_all(old);
    convert();
    follow(one);
    rejoin(old);
    rejoin(old);
    EXPECT_EQ(follow(one), 2U);
  }
  ErrorCode beat_of(const Classic& client) { return coordinator->heartbeat(at, group, client.who()); }
  ErrorCode commit_of(const Who& who, int partition, ProducerId producer = no_producer) {
    const CommittedOffset offset{.topic_id = topics.find("t")->id};
    Effects effects;
    const CommitRequest wanted{group, who, {{"t", PartitionIndex{partition}, offset}}, producer, ProducerEpoch{0},
                               false};
    return coordinator->commit(at, wanted, effects).front();
  }
  int partition_of_one() const { return one.owned->begin()->index.value(); }
  std::string type() const { return coordinator->list().at(0).type; }

  Classic old;
};

TEST_F(Mixed, ANewcomerGetsItsShareOnceAnEagerMemberHasJoinedAgain) {
  own_all(old);
  convert();
  EXPECT_EQ(follow(one), 0U);
  EXPECT_EQ(beat_of(old), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(commit_of(old.who(), 3), ErrorCode::none);
  EXPECT_EQ(follow(one), 0U);
  const Who before = old.who();
  EXPECT_EQ(rejoin(old), 2U);
  EXPECT_EQ(follow(one), 2U);
  EXPECT_EQ(beat_of(old), ErrorCode::none);
  EXPECT_STREQ(consumers().state_name(), "Stable");
  for (const ProducerId producer : {no_producer, ProducerId{7}}) {
    EXPECT_EQ(commit_of(before, old.owned[0], producer), ErrorCode::none);
    EXPECT_EQ(commit_of(before, partition_of_one(), producer), ErrorCode::illegal_generation);
  }
}

TEST_F(Mixed, ACooperativeMemberKeepsAPartitionUntilItReportsItGoneAlsoOverARestart) {
  old.cooperative = true;
  own_all(old);
  convert();
  follow(one);
  EXPECT_EQ(rejoin(old), 2U);
  compact();
  restart();
  EXPECT_EQ(follow(one), 0U);
  EXPECT_EQ(beat_of(old), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(rejoin(old), 2U);
  EXPECT_EQ(follow(one), 2U);
}

TEST_F(Mixed, AConversionDuringARebalanceKeepsWhatACooperativeMemberReported) {
  old.cooperative = true;
  own_all(old);
  Classic other;
  const Token waiting = begin_join(other), again = begin_join(old);
  ASSERT_EQ(state(), "CompletingRebalance");
  other.generation = joined(waiting).generation;
  const Token syncing = sync(other.id, other.generation);
  convert();
  EXPECT_EQ(synced(syncing).error, ErrorCode::rebalance_in_progress);
  EXPECT_EQ(follow(one), 0U);
  EXPECT_EQ(rejoin(other), 0U);
  EXPECT_EQ(finish_join(old, again), ErrorCode::rebalance_in_progress);
  rejoin(old);
  rejoin(old);
  EXPECT_EQ(beat_of(other), ErrorCode::rebalance_in_progress);  // Its partition is free now.
  EXPECT_EQ(old.owned.size() + rejoin(other) + follow(one), 4U);
}

TEST_F(Mixed, AJoinThatWaitsAtTheConversionSucceeds) {
  own_all(old);
  Classic other;
  const Token waiting = begin_join(other);
  convert();
  EXPECT_EQ(finish_join(other, waiting), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(rejoin(other), 0U);
}

TEST_F(Mixed, AStaticMemberIsReplacedAtOnceInEitherDirection) {
  old.instance = one.instance_id = "pod";
  own_all(old);
  convert();
  EXPECT_EQ(follow(one), 4U);
  EXPECT_EQ(beat_of(old), ErrorCode::fenced_instance_id);
  EXPECT_EQ(commit_of(old.who(), 0), ErrorCode::fenced_instance_id);
  EXPECT_EQ(commit_of(old.who(), 0, ProducerId{7}), ErrorCode::fenced_instance_id);
  Classic heir{.instance = "pod"};
  follow(two);
  EXPECT_EQ(rejoin(heir), 2U);
  EXPECT_EQ(send(one).error, ErrorCode::fenced_instance_id);
  Classic restarted{.instance = "pod"};
  EXPECT_EQ(rejoin(restarted), 2U);
  EXPECT_EQ(restarted.owned, heir.owned);
}

TEST_F(Mixed, TheGroupBecomesClassicAgainWithoutRefusingACommitAndElectsALeader) {
  for (const bool fails_over : {false, true}) {
    log.clear();
    restart();
    old = {};
    one = consumer("one");
    mix();
    leave_group(one);
    EXPECT_EQ(commit_of(old.who(), old.owned[0]), ErrorCode::none);
    EXPECT_EQ(rejoin(old), 4U);
    EXPECT_EQ(type(), "classic");
    if (fails_over) compact(), restart();
    later(Duration{0});
    EXPECT_EQ(beat_of(old), ErrorCode::rebalance_in_progress);
    EXPECT_EQ(commit_of(old.who(), 3), ErrorCode::none);
    EXPECT_EQ(joined(begin_join(old)).leader, old.id);
    later(seconds(61));
    EXPECT_EQ(state(), "Empty");
  }
}

TEST_F(Mixed, AClassicMemberHasItsOwnSessionTimeout) {
  mix();
  restart();
  later(seconds(9));
  EXPECT_EQ(follow(one), 2U);
  later(seconds(1));
  EXPECT_EQ(follow(one), 4U);
  EXPECT_EQ(joined(begin_join(old)).error, ErrorCode::unknown_member_id);
}

TEST_F(Mixed, AClassicMemberThatNeverJoinsAgainIsRemovedAlthoughItSendsHeartbeats) {
  own_all(old);
  convert();
  for (int second = 0; second < 60; ++second, later(seconds(1))) {
    EXPECT_EQ(follow(one), 0U);
    EXPECT_EQ(beat_of(old), ErrorCode::rebalance_in_progress);
  }
  EXPECT_EQ(follow(one), 4U);
}

TEST_F(Mixed, AfterARestoreAClassicMemberLosesItsGeneration) {
  old.cooperative = true;
  mix();
  for (Record& record : log)
    if (auto* const part = std::get_if<ConsumerRecord<Ownership>>(&record)) part->value = fenced(*part->value);
  restart();
  EXPECT_EQ(beat_of(old), ErrorCode::illegal_generation);
  EXPECT_EQ(commit_of(old.who(), old.owned[0]), ErrorCode::illegal_generation);
  EXPECT_EQ(finish_join(old, begin_join(old)), ErrorCode::illegal_generation);
  old.owned.clear();
  EXPECT_EQ(rejoin(old), 2U);
}

TEST_F(Mixed, AConversionThatTheLogRefusedLeavesTheGroupClassic) {
  own_all(old);
  convert(false);
  EXPECT_EQ(send(one).error, ErrorCode::coordinator_load_in_progress);
  EXPECT_EQ(beat_of(old), ErrorCode::none);
}

TEST_F(Mixed, AMemberWithAnAssignorOfItsOwnIsNotMixed) {
  JoinRequest streams = request("", {{"stream", subscription_payload({}, "t", "tasks")}});
  streams.may_mix = true;
  std::string id;
  const std::int32_t generation = joined(enter(id, streams)).generation;
  sync(id, generation);
  convert();
  EXPECT_EQ(send(one).error, ErrorCode::coordinator_load_in_progress);
  leave({{id, {}}});
  EXPECT_EQ(follow(one), 4U);
  EXPECT_EQ(joined(join(streams)).error, ErrorCode::coordinator_load_in_progress);
}

TEST_F(Mixed, KafkaGosShortSubscriptionIsMixed) {
  Buffer subscription;
  wire::Encoder encoder(subscription, 0, false);
  encoder.field(std::int16_t{1});
  encoder.field(std::vector<std::string>{"t"});
  encoder.field(std::int32_t{-1});
  JoinRequest wanted = request("", {{"range", subscription}});
  wanted.may_mix = true;
  std::string id;
  const std::int32_t generation = joined(enter(id, wanted)).generation;
  sync(id, generation, {{id, assignment_payload({0, 1, 2, 3})}});
  convert();
  EXPECT_EQ(send(one).error, ErrorCode::none);
}

TEST_F(Mixed, ClassicMembersNeedACommonAssignorAndTheRightToTheirTopics) {
  mix();
  topics.add("secret", 2);
  JoinRequest wanted = request("", {{"range", subscription_payload({}, "secret")}});
  wanted.may_mix = true;
  EXPECT_EQ(joined(join(wanted)).error, ErrorCode::inconsistent_group_protocol);
  wanted.protocols[0].name = "sticky";
  Classic stranger;
  const Token token = enter(stranger.id, wanted);
  EXPECT_EQ(finish_join(stranger, token), ErrorCode::none);
  EXPECT_TRUE(stranger.owned.empty());
}

TEST_F(Mixed, NeitherProtocolSpeaksForAMemberOfTheOther) {
  mix();
  EXPECT_EQ(beat("one", one.epoch), ErrorCode::unknown_member_id);
  EXPECT_EQ(send({.group = group, .member_id = old.id, .epoch = old.generation}).error, ErrorCode::unknown_member_id);
}

}  // namespace
}  // namespace edgelog::broker::group
