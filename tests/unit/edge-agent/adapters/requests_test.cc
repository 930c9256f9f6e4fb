// Requests with idempotency keys, and large batches on the uplink.
#include <gmock/gmock.h>

#include "common/base/prng.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

Tally post_with_key(Bench& b, std::uint64_t key, std::size_t count = 1) {
  const std::vector<Payload> payloads(count, {as_bytes("{}")});
  EXPECT_TRUE(b.intake->deliver_request("events/s/d", payloads, Receipt{key, 7}));
  b.driver->settle();
  return b.intake->tally();
}

TEST(Receipts, TheNewestKeysSurviveARestartAndOlderOnesExpire) {
  Config config;
  config.agent = "edge-1";
  config.receipts_max = 20;
  Bench b("json", config);
  for (std::uint64_t key = 0; key < 100; ++key) {
    EXPECT_EQ(post_with_key(b, key * key).stored, 1u);
    if (key % 7 == 0) b.settle();
    if (key % 21 == 0) b.open("json", config, true, key);
    for (std::uint64_t old = 0; old <= key; ++old)
      ASSERT_EQ(b.driver->core().find_receipt(old * old).has_value(), key - old < 20) << old << " after " << key;
  }
  EXPECT_EQ(post_with_key(b, 99 * 99), Tally{.repeated = 1});
  EXPECT_EQ(b.stored().size(), 100u);
  EXPECT_LE(b.log->store->read_all()->requests.receipts.size(), 27u) << "rows of expired keys are deleted";
}

TEST(Receipts, ARequestAndItsKeyShareOneTransaction) {
  Config config;
  config.round_bytes = 100;
  Bench b("json", config);
  post_with_key(b, 1, 50);
  ASSERT_TRUE(b.log->run_one());
  const auto rows = b.log->store->read_all();
  EXPECT_EQ(rows->events.size(), 50u);
  EXPECT_EQ(rows->requests.receipts.size(), 1u);
}

TEST(Receipts, ARequestWithoutRoomLeavesNoTrace) {
  for (const WhenFull policy : {WhenFull::block, WhenFull::drop_newest}) {
    Config config;
    config.defaults = {.bytes_max = 1000, .when_full = policy};
    Bench b("json", config);
    post_with_key(b, 1, 20);
    const Payload payloads[] = {{as_bytes("{}")}};
    EXPECT_FALSE(b.intake->deliver_request("events/s/d", payloads, Receipt{2, 7}));
    EXPECT_FALSE(b.driver->core().find_receipt(2));
    EXPECT_EQ(b.driver->core().counts().events_dropped, 0u);
    EXPECT_EQ(post_with_key(b, 1, 20).repeated, 20u) << "a repeat needs no room";
  }
}

TEST(Streams, OneWithoutEventsNeedsNoTopic) {
  Bench b("json");
  ASSERT_TRUE(b.driver->stream("doors"));
  b.driver->connected();
  b.list_topics({"lights"});
  b.settle();
  EXPECT_EQ(b.driver->core().status().back().waits_for, "");
  b.deliver("events/doors/gate", "{}");
  b.settle();
  EXPECT_THAT(b.driver->core().status().back().waits_for, ::testing::HasSubstr("to list the topic"));
}

struct LargeBatches : ::testing::Test {
  static Config small_limits() {
    Config config;
    config.batch_bytes = config.large_batch_bytes = 1000;
    return config;
  }
  void send_picture(const std::string& topic) {
    std::string picture;
    while (picture.size() < 5000) picture += static_cast<char>('a' + random.below(26));
    b.deliver("events/" + topic + "/camera", picture);
  }
  auto large_publishes() const {
    return std::count_if(b.uplink.sent.begin(), b.uplink.sent.end(),
                         [](const Sent& one) { return one.payload.size() > 1000; });
  }
  Bench b{"json", small_limits()};
  Prng random{1};
};

TEST_F(LargeBatches, TravelOneAtATimeAndAreNotRepeatedDuringTheirTransfer) {
  for (const char* topic : {"front", "back", "front", "back", "front", "front"}) send_picture(topic);
  // The first event of an urgent stream would hold the pictures back until its heartbeat is answered.
  b.deliver("events/doors/gate", "{}");
  b.driver->connected();
  b.list_topics({"front", "back", "doors"});
  for (int transfer = 0; transfer < 6; ++transfer) {
    b.deliver("events/doors/gate", "{}");
    b.settle(seconds(30));
    EXPECT_EQ(large_publishes(), 1) << transfer;
    EXPECT_EQ(b.uplink.sent.back().topic, uplink::up_topic("edge-1", "doors"));
    b.answer_all();
  }
  b.settle();
  EXPECT_TRUE(b.driver->core().all_acknowledged());
}

TEST_F(LargeBatches, AreRepeatedWhenNoAnswerFollowsTheTransfer) {
  send_picture("front");
  b.driver->connected();
  b.list_topics({"front"});
  b.settle(seconds(30));
  b.driver->handed_over(b.uplink.tickets);
  // The transfer has shown that the link is thin, so the repeat goes in pieces.
  const auto is_piece = [](const Sent& one) { return uplink::piece_in(one.payload).has_value(); };
  b.settle(seconds(4));
  EXPECT_EQ(large_publishes(), 1);
  EXPECT_FALSE(std::ranges::any_of(b.uplink.sent, is_piece));
  b.settle(seconds(4));
  EXPECT_TRUE(std::ranges::any_of(b.uplink.sent, is_piece));
}

TEST_F(LargeBatches, AreReadFromTheLogForARepeatIfTooLargeToCache) {
  Config config;
  config.batch_bytes = 1 << 20;
  b.open("json", config);
  for (int i = 0; i < 15; ++i) {
    std::string picture;
    while (picture.size() < 60'000) picture += static_cast<char>('0' + random.below(43));
    b.deliver("events/front/camera", R"({"picture":")" + picture + "\"}");
  }
  for (int connection = 1; connection <= 2; ++connection) {
    b.driver->connected();
    b.list_topics({"front"});
    b.settle();
    EXPECT_EQ(large_publishes(), connection);
    EXPECT_GT(b.uplink.sent.back().payload.size(), 512U << 10);
    b.driver->disconnected();
  }
}

TEST_F(LargeBatches, WaitUntilTheCloudsLimitIsRaised) {
  send_picture("front");
  b.driver->connected();
  b.list_topics({"front"}, 2000);
  b.settle(seconds(30));
  EXPECT_EQ(large_publishes(), 0);
  EXPECT_THAT(b.driver->core().status().back().waits_for, ::testing::HasSubstr("the cloud's limit is 2000; raise"));
  b.list_topics({"front"});
  b.settle();
  EXPECT_EQ(large_publishes(), 1);
}

}  // namespace

}  // namespace edgelog::agent
