#include "gateway/core/sites.h"

#include <gtest/gtest.h>

#include "common/uplink/names.h"

namespace edgelog::gateway {
namespace {

class SitesTest : public ::testing::Test {
 protected:
  SitesTest() {
    for (const char* name : {"climate", "doors", "results"})
      log.topics.push_back({name, 1000, {{Offset{10}, LeaderEpoch{1}}, {Offset{20}, LeaderEpoch{1}}}});
    sites.own(now, Shards().set());
    sites.session_started(now);
    pass(seconds(40));
  }
  void ask(const std::string& agent, const std::string& topic, int partition, bool uploading = false) {
    uplink::Heartbeat heartbeat;
    heartbeat.streams.emplace_back().topic = topic;
    const uplink::Question question{seconds(900), ++number, {PartitionIndex{partition}}, uploading};
    sites.heartbeat(agent, heartbeat, uplink::question_in(uplink::properties_of(question)));
  }
  void send() {
    sites.send(now, {wall(), Duration{0}}, [this](const std::string& agent, Bytes payload) {
      if (uplink::is_call(payload)) return ++calls[agent], true;
      EXPECT_TRUE(uplink::decode(payload, lists[agent].emplace_back()));
      return true;
    });
  }
  void end_poll() { sites.polled(now, wall(), log); }
  void pass(Duration time) {
    for (const Instant end = now + time; now < end; now = now + milliseconds(50)) {
      if (std::min(sites.poll_due(), refresh_at) <= now) {
        refresh_at = now + seconds(10);  // as Topics does
        sites.poll_began(now);
        end_poll();
      }
      if (sites.send_due() <= now) send();
    }
  }
  void settle_two_sites() {
    ask("north", "doors", 0);
    ask("south", "doors", 1);
    pass(seconds(2));
    lists.clear();
  }
  WallMillis wall() const { return WallMillis{1'760'000'000'000} + (now - Instant{}) + clock_error; }
  uplink::TopicPartition& doors(std::size_t partition) { return log.topics[1].partitions[partition]; }

  Instant now = Instant{} + seconds(100);
  Instant refresh_at{};
  Duration clock_error{0};
  uplink::TopicList log;
  Sites sites;
  std::int32_t number = 0;
  std::map<std::string, std::vector<uplink::SiteList>> lists;
  std::map<std::string, int> calls;
};

TEST_F(SitesTest, ASiteHearsOfItsOwnPartitionOnly) {
  ask("north", "doors", 1);
  ask("south", "doors", -1);
  pass(seconds(1));
  ASSERT_EQ(lists["north"].size(), 1U);
  const uplink::TopicList told = uplink::as_topic_list(lists["north"][0]);
  ASSERT_EQ(told.topics.size(), 1U);
  EXPECT_EQ(told.topics[0].partitions.at(0).end, Offset{-1});
  EXPECT_EQ(told.topics[0].partitions.at(1).end, Offset{20});
  EXPECT_EQ(lists["south"].at(0).topics.at(0).partition, uplink::partition_of("south", 2));
}

TEST_F(SitesTest, AQuestionIsNotAnsweredFromAPollThatBeganBeforeIt) {
  sites.poll_began(now);
  ask("north", "doors", 0);
  end_poll();
  send();
  EXPECT_TRUE(lists.empty());
  doors(0).end = Offset{11};
  pass(seconds(1));
  EXPECT_EQ(lists["north"].at(0).topics.at(0).state.end, Offset{11});
}

TEST_F(SitesTest, NothingIsSentWhileEndsGrowAndOthersComeAndGo) {
  settle_two_sites();
  doors(0).end = Offset{500};
  log.topics.push_back({"more-results", 1000, {{Offset{0}, LeaderEpoch{0}}}});
  sites.offline("south");
  pass(seconds(800));
  EXPECT_TRUE(lists.empty());
  EXPECT_TRUE(calls.empty());
}

TEST_F(SitesTest, AnElectionCallsThatPartitionsSitesUntilTheyAsk) {
  settle_two_sites();
  doors(0).leader_epoch = LeaderEpoch{2};
  pass(seconds(25));
  EXPECT_EQ(calls, (std::map<std::string, int>{{"north", 2}}));
  ask("north", "doors", 0);
  pass(seconds(500));
  EXPECT_EQ(calls["north"], 2);
  EXPECT_EQ(lists["north"].at(0).topics.at(0).state.leader_epoch, LeaderEpoch{2});
}

TEST_F(SitesTest, AnEndBelowAnAnsweredBatchCallsTheSite) {
  settle_two_sites();
  sites.answered({{"doors", {}, {}, {}, {}}, PartitionIndex{1}, 0, Offset{20}, LeaderEpoch{1}});
  pass(seconds(10));
  EXPECT_EQ(calls, (std::map<std::string, int>{{"south", 1}}));
}

TEST_F(SitesTest, ABatchThatIsAnsweredDuringThePollLooksLikeNoLoss) {
  ask("north", "doors", 0);
  sites.poll_began(now);
  sites.answered({{"doors", {}, {}, {}, {}}, PartitionIndex{0}, 0, Offset{10}, LeaderEpoch{1}});
  end_poll();
  send();
  EXPECT_EQ(lists["north"].at(0).topics.at(0).state.end, Offset{11});
  doors(0).end = Offset{11};
  pass(seconds(30));
  EXPECT_TRUE(calls.empty());
}

TEST_F(SitesTest, ASiteThatWasToldNoEndIsCalledWhenThereIsOne) {
  doors(0).end = Offset{-1};
  settle_two_sites();
  doors(0).end = Offset{10};
  pass(seconds(10));
  EXPECT_EQ(calls, (std::map<std::string, int>{{"north", 1}}));
}

TEST_F(SitesTest, ANewLimitOrACorrectedClockCallsAll) {
  settle_two_sites();
  log.topics[1].message_bytes_max = 2000;
  pass(seconds(10));
  EXPECT_EQ(std::exchange(calls, {}).size(), 2U);
  settle_two_sites();
  clock_error = seconds(-3600);
  pass(seconds(10));
  EXPECT_EQ(calls.size(), 2U);
}

TEST_F(SitesTest, ASiteThatAskedJustBeforeTheClockJumpedIsCalledToo) {
  ask("north", "doors", 0);
  clock_error = seconds(3600);
  pass(seconds(2));
  EXPECT_TRUE(calls.contains("north"));
}

TEST_F(SitesTest, OnlyTheOwnerSpeaksAndANewOwnerCallsAThousandSitesASecond) {
  sites.own(now, Shards());
  for (int i = 0; i < 3000; ++i) sites.online(now, "site-" + std::to_string(i));
  ask("north", "doors", 0);
  pass(seconds(20));
  EXPECT_TRUE(lists.empty() && calls.empty());
  sites.own(now, Shards().set());
  pass(seconds(1));
  EXPECT_EQ(calls.size(), 1000U);
  pass(seconds(3));
  EXPECT_EQ(calls.size(), 3001U);
}

TEST_F(SitesTest, AnUploadGetsAListEveryTenSecondsUntilItEnds) {
  ask("north", "doors", 0, true);
  pass(seconds(60));
  EXPECT_EQ(std::exchange(lists, {})["north"].size(), 7U);
  ask("north", "doors", 0);
  pass(seconds(60));
  EXPECT_EQ(lists["north"].size(), 1U);
}

TEST_F(SitesTest, ATopicIsInUseOnceAHeartbeatNamesIt) {
  ask("north", "doors", 0);
  uplink::Heartbeat without_question;
  without_question.streams.emplace_back().topic = "climate";
  sites.heartbeat("old", without_question, std::nullopt);
  sites.offline("north");
  pass(seconds(2));
  EXPECT_TRUE(sites.is_named("doors") && sites.is_named("climate"));
  EXPECT_FALSE(sites.is_named("results"));
  EXPECT_FALSE(lists.contains("old"));
}

TEST(SiteListTest, MayGrowButNotBeCutOrClaimTooMuch) {
  uplink::SiteList list;
  list.topics.push_back({"doors", 1000, 3, PartitionIndex{1}, {}});
  list.assembled.emplace().push_back({});
  Buffer bytes = uplink::encode(list);
  uplink::SiteList read;
  EXPECT_FALSE(uplink::decode(Bytes(bytes).first(bytes.size() - 1), read));
  bytes.push_back(std::byte{7});
  EXPECT_TRUE(uplink::decode(bytes, read));
  uplink::Answers answers;
  EXPECT_FALSE(uplink::decode(bytes, answers));
  list.topics[0].partition_count = 2'000'000'000;
  EXPECT_FALSE(uplink::decode(uplink::encode(list), read));
  EXPECT_TRUE(uplink::question_in({{"pulse", "900"}, {"ask", "1"}, {"later", "x"}}));
  EXPECT_FALSE(uplink::question_in({{"pulse", "900"}, {"ask", "1"}, {"at", "0,x"}}));
  EXPECT_FALSE(uplink::question_in({{"pulse", "-1"}, {"ask", "1"}}));
}

}  // namespace
}  // namespace edgelog::gateway
