// What an operator reads when a connection fails: cause and remedy, against a real Mosquitto where there is one.
#include "common/mqtt/io/mqtt_errors.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include "common/mqtt/io/mqtt_client.h"
#include "tests/support/bare_mqtt.h"
#include "tests/support/mosquitto.h"

namespace edgelog::io {
namespace {

using ::testing::StartsWith;

MqttOptions site_1() {
  MqttOptions options;
  options.host = "mqtt.example.com";
  options.port = 8883;
  options.client_id = options.user = "site-1";
  options.tls.on = true;
  return options;
}

TEST(MqttFaultTest, NamesAddressUserAndRemedy) {
  MqttOptions options = site_1();
  for (const int code : {0x86, 0x87, 4, 5})
    EXPECT_EQ(connect_refused(options, code),
              "mqtts://mqtt.example.com:8883 refused user \"site-1\": wrong user name or password");
  EXPECT_EQ(connect_refused(options, 0x84),
            "mqtts://mqtt.example.com:8883 refused the connection: it does not speak MQTT 5: use a newer server");
  EXPECT_EQ(connect_refused(options, 0x99), "mqtts://mqtt.example.com:8883 refused the connection: reason 0x99");
  EXPECT_EQ(session_ended(options, 0x95),
            "mqtts://mqtt.example.com:8883 ended the session: a message was too large: raise its max_packet_size");
  options.tls.on = false;
  options.user.clear();
  options.host = "::1";
  EXPECT_EQ(connect_refused(options, 0x87),
            "mqtt://[::1]:8883 refused a client without user name: set user and password");
}

TEST(MqttFaultTest, WarnsOfPasswordsThatOthersCanRead) {
  MqttOptions options = site_1();
  options.password = "secret";
  EXPECT_EQ(clear_text_password(options), "");
  options.tls.on = false;
  EXPECT_EQ(clear_text_password(options),
            "mqtt://mqtt.example.com:8883: the password of user \"site-1\" crosses the network unencrypted: use TLS, "
            "beginning with a CA file");
  options.host = "127.0.0.1";
  EXPECT_EQ(clear_text_password(options), "");
  options.host = "127.example.com";
  EXPECT_NE(clear_text_password(options), "");
}

class ReasonTest : public ::testing::Test {
 protected:
  MqttOptions options(std::uint16_t port, const std::string& user = "") {
    MqttOptions out;
    out.port = port;
    out.user = user;
    out.password = user.empty() ? "" : "wrong";
    out.client_id = "site-1";
    out.backoff_min = out.backoff_max = milliseconds(20);
    return out;
  }
  // What a client of these options is told first when it is not connected, or not any more.
  std::string reason(const MqttOptions& of) {
    std::string first;
    Loop loop;
    MqttHandlers handlers;
    handlers.disconnected = [&](const std::string& why) {
      if (first.empty()) first = why;
      loop.stop();
    };
    MqttClient client(loop, of, handlers);
    client.start();
    Alarm guard(loop, [&] { loop.stop(); });
    guard.wake_at(boottime_now() + seconds(60));
    loop.run();
    return first;
  }
};

TEST_F(ReasonTest, WrongPassword) {
  if (testing::mosquitto_path().empty()) GTEST_SKIP() << "no mosquitto here";
  const testing::Mosquitto server("allow_anonymous false\n");
  MqttOptions to = options(server.port(), "site-1");
  std::string why;
  do why = reason(to);
  while (why.find(": connection ") != std::string::npos || why.find(": the connection ") != std::string::npos);
  EXPECT_EQ(why, fmt::format("mqtt://127.0.0.1:{} refused user \"site-1\": wrong user name or password", to.port));
}

TEST_F(ReasonTest, NothingListens) {
  const std::uint16_t port = testing::free_port();
  EXPECT_EQ(reason(options(port)),
            fmt::format("mqtt://127.0.0.1:{}: connection refused: nothing listens there; check host and port", port));
}

TEST_F(ReasonTest, NoSuchHost) {
  MqttOptions to = options(1883);
  to.host = "no-such-host.invalid";
  EXPECT_THAT(reason(to), StartsWith("mqtt://no-such-host.invalid:1883: cannot resolve the host name: "));
}

TEST_F(ReasonTest, AnotherClientOfTheSameId) {
  if (testing::mosquitto_path().empty()) GTEST_SKIP() << "no mosquitto here";
  const testing::Mosquitto server;
  Loop loop;
  const std::string expected = fmt::format(
      "mqtt://127.0.0.1:{}: each session ends at once, without a reason: either a firewall or proxy cuts the "
      "connection, or another client uses the id \"site-1\"; the server's log tells which",
      server.port());
  // Newer versions of Mosquitto say why, unless the connection closes before their last packet is read.
  const std::string told = fmt::format(
      "mqtt://127.0.0.1:{} ended the session: another client uses the id \"site-1\"; give each its own", server.port());
  std::string why;
  std::unique_ptr<MqttClient> first, second;
  MqttHandlers handlers;
  handlers.connected = [&] {
    if (second) return;
    second = std::make_unique<MqttClient>(loop, options(server.port()), MqttHandlers{});
    second->start();
  };
  handlers.disconnected = [&](const std::string& reason) {
    why = reason;
    if (why == expected || why == told) loop.stop();
  };
  first = std::make_unique<MqttClient>(loop, options(server.port()), handlers);
  first->start();
  Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(boottime_now() + seconds(60));
  loop.run();
  EXPECT_THAT(why, ::testing::AnyOf(expected, told));
}

}  // namespace
}  // namespace edgelog::io
