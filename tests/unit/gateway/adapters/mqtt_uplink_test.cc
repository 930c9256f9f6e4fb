#include "gateway/adapters/mqtt_uplink.h"

#include <gtest/gtest.h>

#include <vector>

#include "common/uplink/names.h"
#include "tests/support/bare_mqtt.h"

namespace edgelog::gateway {
namespace {

// Publishes a topic list and an answer at each connect, and stops the loop when both were answered.
struct Owner final : UplinkEvents {
  Owner(io::Loop& owner, MqttUplink& chosen) : loop(owner), uplink(chosen) {}
  void connected() override {
    uplink.publish(std::string(uplink::topics_topic), as_bytes("list"), true, {});
    uplink.publish("edgelog/1/ack/a", as_bytes("answer"), false, {});
  }
  void disconnected(const std::string&) override {}
  void message(UplinkMessage) override {}
  void room() override {}
  void acknowledged(const std::string& topic, int reason) override {
    answers.emplace_back(topic, reason);
    if (answers.size() == 2) loop.stop();
  }
  void filters_refused(const std::string& which, const std::vector<std::string>& filters) override {
    refused = which;
    refused_filters = filters;
  }

  io::Loop& loop;
  MqttUplink& uplink;
  std::vector<std::pair<std::string, int>> answers;
  std::string refused;
  std::vector<std::string> refused_filters;
};

TEST(MqttUplinkTest, TellsWhatTheServerRefuses) {
  testing::BareMqtt server;
  server.refuse({std::string(uplink::topics_topic), "edgelog/1/up/3/#"});
  io::Loop loop;
  io::Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(io::boottime_now() + seconds(60));
  io::MqttOptions options;
  options.port = server.port();
  options.client_id = "gateway";
  MqttUplink uplink(loop, options);
  Owner owner(loop, uplink);
  uplink.subscribe("edgelog/1/up/3/#");
  uplink.subscribe("edgelog/1/up/4/#");
  uplink.start(owner);
  loop.run();
  uplink.stop();
  const std::vector<std::pair<std::string, int>> expected{{std::string(uplink::topics_topic), 0x87},
                                                          {"edgelog/1/ack/a", 0}};
  EXPECT_EQ(owner.answers, expected);
  EXPECT_EQ(owner.refused,
            "1 of 2 refused, such as edgelog/1/up/3/# (reason 0x87: not authorised; check the server's access list)");
  EXPECT_EQ(owner.refused_filters, std::vector<std::string>{"edgelog/1/up/3/#"});
}

// Sends a thousand answers as fast as the window allows, and then a list.
struct BusyOwner final : UplinkEvents {
  BusyOwner(io::Loop& owner, MqttUplink& chosen) : loop(owner), uplink(chosen) {}
  void connected() override {
    room();
    first_burst = sent;
  }
  void disconnected(const std::string&) override {}
  void message(UplinkMessage) override {}
  void room() override {
    while (sent < 1000 && uplink.answer("edgelog/1/ack/a", as_bytes("answer"))) ++sent;
    if (sent == 1000 && !listed) listed = uplink.publish(std::string(uplink::topics_topic), as_bytes("list"), true, {});
  }
  void acknowledged(const std::string& topic, int) override {
    ++pubacks;
    if (topic == uplink::topics_topic) loop.stop();
  }
  void filters_refused(const std::string&, const std::vector<std::string>&) override {}

  io::Loop& loop;
  MqttUplink& uplink;
  int sent = 0, first_burst = 0, pubacks = 0;
  bool listed = false;
};

TEST(MqttUplinkTest, ABusyGatewayAsksForFewPubacksAndKeepsItsWindow) {
  const testing::BareMqtt server;
  io::Loop loop;
  io::Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(io::boottime_now() + seconds(60));
  MqttUplink uplink(loop, {.port = server.port(), .client_id = "gateway", .in_flight_max = 256});
  BusyOwner owner(loop, uplink);
  uplink.start(owner);
  loop.run();
  uplink.stop();
  EXPECT_EQ(owner.first_burst, 256);
  EXPECT_TRUE(owner.listed);
  EXPECT_LT(owner.pubacks, 40);
}

// Begins to gather when it is connected, and sends some answers.
class GatheringTest : public ::testing::Test, public UplinkEvents {
 protected:
  static constexpr std::size_t window = 8;

  void start(Duration time, std::size_t answers) {
    time_ = time;
    answers_ = answers;
    uplink_.start(*this);
    run(seconds(60));
  }
  bool hears_puback_within(Duration time) {
    run(time);
    return heard_;
  }

 private:
  void run(Duration time) {
    woken_ = false;
    guard_.wake_at(io::boottime_now() + time);
    while (!woken_) loop_.run_one();
  }
  void connected() override {
    uplink_.gather(time_);
    for (std::size_t i = 0; i < answers_; ++i) uplink_.answer("edgelog/1/ack/a", as_bytes("answer"));
    woken_ = true;
  }
  void disconnected(const std::string&) override {}
  void message(UplinkMessage) override {}
  void room() override {}
  void acknowledged(const std::string&, int) override { heard_ = woken_ = true; }
  void filters_refused(const std::string&, const std::vector<std::string>&) override {}

  const testing::BareMqtt server_;
  io::Loop loop_;
  io::Alarm guard_{loop_, [this] { woken_ = true; }};
  MqttUplink uplink_{
      loop_, {.port = server_.port(), .client_id = "gateway", .keep_alive = seconds(600), .in_flight_max = window}};
  Duration time_{};
  std::size_t answers_ = 0;
  bool woken_ = false, heard_ = false;
};

TEST_F(GatheringTest, AFewBytesAreNotReadMeanwhile) {
  start(seconds(3600), window);
  EXPECT_FALSE(hears_puback_within(milliseconds(100)));
}

TEST_F(GatheringTest, WhatCameMeanwhileIsReadAtItsEnd) {
  start(milliseconds(100), 1);
  EXPECT_TRUE(hears_puback_within(seconds(60)));
}

TEST_F(GatheringTest, AFullSendWindowEndsIt) {
  start(seconds(3600), window + 1);
  EXPECT_TRUE(hears_puback_within(seconds(60)));
}

}  // namespace
}  // namespace edgelog::gateway
