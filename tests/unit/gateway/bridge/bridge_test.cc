#include "gateway/bridge/bridge.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/gateway/bridge/fake_log.h"

namespace edgelog::gateway {
namespace {

struct TakesAll final : Uplink {
  bool connected() const override { return up; }
  void subscribe(const std::string&) override {}
  void unsubscribe(const std::string&) override {}
  void hold(bool) override {}
  void gather(Duration) override { gathers = true; }
  void reconnect() override {}
  bool publish(const std::string& topic, Bytes payload, bool retain, const UserProperties&) override {
    published.push_back(topic);
    if (retain) retained.emplace_back(topic, payload.size());
    return up;
  }
  bool up = false, gathers = false;
  std::vector<std::string> published;
  std::vector<std::pair<std::string, std::size_t>> retained;  // topic and size
};

// A gateway whose group never answers: what it is told shows in whether it joins and leaves.
class BridgeTest : public ::testing::Test {
 protected:
  BridgeTest()
      : bridge({}, {log.client, uplink, alarm, [] { return WallMillis{1}; }},
               {[this](const std::string& subject, const std::string& reason) { states[subject] = reason; },
                [](const std::vector<std::string>&) {}},
               1) {
    answer_nothing<wire::CreateTopicsRequest, wire::CreateTopicsResponse>();
    answer_nothing<wire::DescribeConfigsRequest, wire::DescribeConfigsResponse>();
    log.add_topic("edgelog.gaps", 1);
    log.on<wire::ListOffsetsRequest>([this](LinkId link, const client::Asked& asked) { log.answer_ends(link, asked); });
    bridge.start();
    run(milliseconds(500));  // the topics rest
  }
  template <class Request, class Response>
  void answer_nothing() {
    log.on<Request>([this](LinkId link, const client::Asked&) { log.links.answer(link, Response{}); });
  }
  void run(Duration time = Duration{0}) {
    log.run(time, [this] {
      alarm.move_to(log.timer.now());
      if (alarm.wake() <= alarm.now()) bridge.on_alarm();
    });
  }
  void connect() {
    uplink.up = true;
    bridge.connected();
  }
  void join() {
    connect();
    run();
    ASSERT_EQ(states["mqtt"], "connected; waiting for a message to oneself");
    bridge.message({"edgelog/1/up/self/gateway", {}, {}});
    ASSERT_EQ(states["mqtt"], "");
    bridge.acknowledged("edgelog/1/gateways", 0);
    run();
    ASSERT_EQ(states["group"], "not joined yet");
  }
  // The log does not answer it, so it stays in hand.
  void send_batch(const std::string& agent, std::uint32_t producer = 1) {
    record::BatchBuilder builder;
    builder.append(1, std::nullopt, as_bytes("event"), {});
    record::BatchBuilder::Finish how;
    how.producer_id = uplink::make_producer_id(agent, producer);
    how.producer_epoch = uplink::event_epoch;
    how.base_sequence = Sequence{0};
    record::Compressor compressor;
    bridge.message({uplink::up_topic(agent, uplink::gaps_topic), builder.finish(how, compressor), "0"});
  }

  FakeLog log;
  client::FakeTimer alarm;
  TakesAll uplink;
  std::map<std::string, std::string> states;
  Bridge bridge;
};

TEST_F(BridgeTest, AnMqttOutageCostsNoTurns) {
  join();
  uplink.up = false;
  bridge.disconnected("gone");
  run(seconds(10));
  EXPECT_TRUE(states["group"].starts_with("left"));
  run();  // whatever is due now is done
  EXPECT_GT(alarm.wake(), alarm.now()) << "and what was due is no more";
}

TEST_F(BridgeTest, ItLeavesTheGroupWhileTheServerRefusesItsToken) {
  join();
  bridge.acknowledged("edgelog/1/gateways", 0x87);
  EXPECT_EQ(states["mqtt publish"], "edgelog/1/gateways: refused, reason 0x87");
  EXPECT_TRUE(states["group"].starts_with("left"));
  uplink.published.clear();
  run(seconds(21));
  ASSERT_GT(std::ranges::count(uplink.published, "edgelog/1/gateways"), 0);
  bridge.acknowledged("edgelog/1/gateways", 0);
  EXPECT_EQ(states["group"], "not joined yet");
}

TEST_F(BridgeTest, ItClearsTheRetainedListOnceAndRetainsNothingElse) {
  join();
  run(seconds(30));
  EXPECT_EQ(uplink.retained, (decltype(uplink.retained){{"edgelog/1/topics", 0}}));
}

TEST_F(BridgeTest, OnlyTheShardsFiltersCountForTheGroup) {
  join();
  bridge.filters_refused("1 of 130", {"edgelog/1/hb/+", "edgelog/1/state/+"});
  EXPECT_EQ(states["mqtt subscriptions"], "1 of 130");
  EXPECT_EQ(states["group"], "not joined yet");
  for (const char* filter : {"edgelog/1/up/3/#", "edgelog/1/look/3/#"}) {
    bridge.filters_refused("1 of 130", {"edgelog/1/hb/+", filter});
    EXPECT_TRUE(states["group"].starts_with("left")) << filter;
    bridge.filters_refused("", {});
    EXPECT_EQ(states["group"], "not joined yet");
  }
}

// An access list without reading: Mosquitto grants the subscription and withholds the messages.
TEST_F(BridgeTest, WithoutAMessageToItselfItIsNotReadyAndTakesNoShards) {
  connect();
  run();
  bridge.acknowledged("edgelog/1/gateways", 0);
  run(seconds(6));
  EXPECT_EQ(states["mqtt"],
            "the server withholds messages: let this gateway's user read edgelog/1/# in its access list");
  EXPECT_EQ(states["group"], "joins once MQTT and the log answer");
  const auto asked = std::count(uplink.published.begin(), uplink.published.end(), "edgelog/1/up/self/gateway");
  EXPECT_EQ(asked, 1);
  run(seconds(30));
  EXPECT_EQ(std::count(uplink.published.begin(), uplink.published.end(), "edgelog/1/up/self/gateway"), 2);
  bridge.message({"edgelog/1/up/self/gateway", {}, {}});
  EXPECT_EQ(states["mqtt"], "");
  EXPECT_EQ(states["group"], "not joined yet");
}

TEST_F(BridgeTest, WhereItMayNotWriteToItselfItIsBelieved) {
  connect();
  bridge.acknowledged("edgelog/1/up/self/gateway", 0x87);
  EXPECT_EQ(states["mqtt"], "");
}

TEST_F(BridgeTest, AHeartbeatHasItsTopicsCreated) {
  std::vector<std::string> created;
  log.on<wire::CreateTopicsRequest>([&](LinkId link, const client::Asked& asked) {
    for (const auto& topic : asked.as<wire::CreateTopicsRequest>().topics) created.push_back(topic.name);
    log.links.answer(link, wire::CreateTopicsResponse{});
  });
  uplink::Heartbeat beat;
  beat.streams.push_back({"idle", {}, EventIndex{5}, EventIndex{5}, 0, -1, 0});
  beat.streams.push_back({"doors", {}, EventIndex{5}, EventIndex{4}, 0, -1, 0});
  bridge.message({"edgelog/1/hb/house-1", uplink::encode(beat), {}});
  run(seconds(1));
  EXPECT_NE(std::find(created.begin(), created.end(), "doors"), created.end());
  EXPECT_EQ(std::find(created.begin(), created.end(), "idle"), created.end());
}

TEST_F(BridgeTest, OnlyACrowdOfAgentsMakesBatchesWaitForEachOther) {
  join();
  for (int agent = 1; agent < 32; ++agent)
    for (std::uint32_t producer = 1; producer <= 5; ++producer) send_batch(fmt::format("site-{}", agent), producer);
  ASSERT_EQ(bridge.core_metrics().in_hand.value(), 31 * 5);
  EXPECT_FALSE(uplink.gathers);
  send_batch("site-32");
  EXPECT_TRUE(uplink.gathers);
}

TEST_F(BridgeTest, AConnectionHasTheLogPolledAtOnce) {
  ASSERT_GT(alarm.wake(), alarm.now());
  connect();
  EXPECT_LE(alarm.wake(), alarm.now());
}

}  // namespace
}  // namespace edgelog::gateway
