// What a gateway hears from an agent that stops.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/uplink/documents.h"
#include "edge-agent/adapters/mqtt_uplink.h"
#include "tests/support/mosquitto.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

// The driver publishes into the bench's memory, so all that the gateway hears comes from the test.
class GoodbyeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (edgelog::testing::mosquitto_path().empty()) GTEST_SKIP() << "no mosquitto here";
    server_ = std::make_unique<edgelog::testing::Mosquitto>("message_size_limit 20000\n");
    guard_.wake_at(io::boottime_now() + seconds(120));
    options_.port = server_->port();
    options_.client_id = "gateway";
    options_.keep_alive = seconds(300);
    ASSERT_TRUE(start_gateway());
    site_ =
        std::make_unique<MqttUplink>(loop_, options_, std::vector<ServerName>{{"127.0.0.1", options_.port}}, "edge-1");
    site_->start(*bench_.driver);
    ASSERT_TRUE(run_until([this] { return site_->connected(); }));
  }

  bool start_gateway() {
    io::MqttHandlers handlers;
    handlers.message = [this](const io::MqttMessage& message) {
      heard_.emplace_back(as_text(message.payload));
      if (uplink::is_goodbye(message.properties)) heard_.back() += ", stopped";
    };
    gateway_ = std::make_unique<io::MqttClient>(loop_, options_, handlers);
    gateway_->subscribe(uplink::state_topic("edge-1"), 0);
    gateway_->subscribe(uplink::heartbeat_topic("edge-1"), 0);
    gateway_->start();
    return run_until([this] { return gateway_->connected(); });
  }

  bool run_until(const std::function<bool()>& done) {
    for (; !hangs_; loop_.run_one())
      if (done()) return true;
    return false;
  }

  // A place becomes free only while the loop runs.
  void fill_window() {
    while (site_->publish("filler", as_bytes("x"), std::nullopt, false)) {
    }
  }

  // Sends a heartbeat as soon as it has a place. All that was sent before it has arrived when this returns true.
  bool deliver_heartbeat(const std::string& text) {
    const auto send = [&] {
      return static_cast<bool>(site_->announce(uplink::heartbeat_topic("edge-1"), as_bytes(text), {}, false));
    };
    return run_until(send) && run_until([&] { return !heard_.empty() && heard_.back() == text; });
  }

  Bench bench_{"json"};
  std::unique_ptr<edgelog::testing::Mosquitto> server_;
  io::MqttOptions options_;
  io::Loop loop_;
  bool hangs_ = false;
  io::Alarm guard_{loop_, [this] { hangs_ = true; }};
  std::vector<std::string> heard_;
  std::unique_ptr<io::MqttClient> gateway_;
  std::unique_ptr<MqttUplink> site_;
};

TEST_F(GoodbyeTest, IsRepeatedOnlyAfterAnAnnouncement) {
  site_->say_goodbye();
  site_->say_goodbye();
  ASSERT_TRUE(deliver_heartbeat("late"));
  site_->say_goodbye();
  site_->say_goodbye();
  ASSERT_TRUE(deliver_heartbeat("end"));
  EXPECT_THAT(heard_, ::testing::ElementsAre("offline, stopped", "late", "offline, stopped", "end"));
}

TEST_F(GoodbyeTest, PassesAFullSendWindowOnce) {
  fill_window();
  site_->say_goodbye();
  site_->say_goodbye();
  ASSERT_TRUE(deliver_heartbeat("end"));
  EXPECT_THAT(heard_, ::testing::ElementsAre("offline, stopped", "end"));

  // A gateway that starts later reads it too.
  heard_.clear();
  gateway_.reset();
  ASSERT_TRUE(start_gateway());
  ASSERT_TRUE(deliver_heartbeat("later"));
  EXPECT_THAT(heard_, ::testing::ElementsAre("offline, stopped", "later"));
}

TEST_F(GoodbyeTest, ARedialIsNoStop) {
  const std::string too_large(30'000, 'x');
  ASSERT_TRUE(site_->publish(uplink::up_topic("edge-1", "doors"), as_bytes(too_large), 0, false));
  ASSERT_TRUE(run_until([this] { return !heard_.empty(); }));
  EXPECT_EQ(heard_.front(), "offline");
}

}  // namespace
}  // namespace edgelog::agent
