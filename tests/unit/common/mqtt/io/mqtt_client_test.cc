// Both clients, against a real Mosquitto, where there is one.
#include "common/mqtt/io/mqtt_client.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <thread>

#include "common/mqtt/io/loop_mqtt_client.h"
#include "common/mqtt/io/session_link.h"
#include "tests/support/bare_mqtt.h"
#include "tests/support/mosquitto.h"

namespace edgelog::io {
namespace {

using testing::Mosquitto;
using testing::mosquitto_path;

MqttOptions options_for(const Mosquitto& server, std::string id) {
  MqttOptions options;
  options.port = server.port();
  options.client_id = std::move(id);
  options.backoff_min = milliseconds(10);
  options.backoff_max = milliseconds(100);
  return options;
}

template <class Client>
class MqttClientTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (mosquitto_path().empty()) GTEST_SKIP() << "no mosquitto here";
  }
  // Runs the loop until stop(); a test that hangs fails by this alarm.
  // A busy emulator needs minutes for 10,000 messages.
  void run(Duration limit = seconds(600)) {
    bool late = false;
    Alarm guard(loop_, [&] {
      late = true;
      loop_.stop();
    });
    guard.wake_at(boottime_now() + limit);
    loop_.run();
    ASSERT_FALSE(late) << "the test has not ended";
  }
  Loop loop_;
};

using Clients = ::testing::Types<MqttClient, LoopMqttClient>;
TYPED_TEST_SUITE(MqttClientTest, Clients);

TYPED_TEST(MqttClientTest, CarriesPayloadAndUserProperties) {
  Mosquitto server;
  std::unique_ptr<TypeParam> client;
  std::vector<MqttMessage> got;
  int reason = -1;
  const auto finish = [&] {
    if (got.size() == 1 && reason >= 0) this->loop_.stop();
  };
  const std::string payload("a\0b", 3);
  MqttHandlers handlers;
  handlers.connected = [&] {
    const auto sent = client->publish("t/1", as_bytes(payload), false, {{"p", "3"}, {"x", "y"}});
    ASSERT_TRUE(sent) << sent.error().what;
  };
  handlers.message = [&](MqttMessage m) {
    got.push_back(std::move(m));
    finish();
  };
  handlers.published = [&](std::uint64_t, int code) {
    reason = code;
    finish();
  };
  client = std::make_unique<TypeParam>(this->loop_, options_for(server, "one"), handlers);
  client->subscribe("t/+");
  client->start();
  this->run();
  ASSERT_EQ(got.size(), 1u);
  EXPECT_EQ(got[0].topic, "t/1");
  EXPECT_EQ(as_text(got[0].payload), payload);
  EXPECT_EQ(got[0].properties, (UserProperties{{"p", "3"}, {"x", "y"}}));
  EXPECT_FALSE(got[0].retained);
  EXPECT_EQ(reason, 0);
}

using SessionLinkTest = MqttClientTest<LoopMqttClient>;

TEST_F(SessionLinkTest, InALargeCrowdTheHandshakeOutlastsItsUsualTimeout) {
  Mosquitto server;
  LoopMqttClient first(loop_, options_for(server, "first"), {});  // it retries at once until the server listens
  first.start();
  while (!first.connected()) loop_.run_one();
  MqttOptions options = options_for(server, "one");
  options.reconnect_spread = [] { return seconds(45); };
  mqtt::SessionOptions session;
  session.answer_timeout = Duration{0};
  session.filters.push_back({.text = "t/+"});
  std::string outcome;
  const auto end_with = [&](const std::string& what) {
    outcome = what;
    loop_.stop();
  };
  SessionLinkHandlers handlers;
  handlers.session.subscribed = [&](bool) { end_with("subscribed"); };
  handlers.disconnected = end_with;
  handlers.received = [] {};
  SessionLink link(loop_, options, session, handlers);
  link.start();
  run();
  EXPECT_EQ(outcome, "subscribed");
}

using PahoClientTest = MqttClientTest<MqttClient>;

// Its turn would come long after the guard of run().
TEST_F(PahoClientTest, AClientInAHurryDoesNotWaitForItsTurn) {
  const std::string id = "one";
  Mosquitto server;
  LoopMqttClient first(loop_, options_for(server, "first"), {});  // it retries at once until the server listens
  first.start();
  while (!first.connected()) loop_.run_one();
  MqttOptions options = options_for(server, id);
  options.relayed = true;
  options.reconnect_spread = [] { return seconds(1'000'000'000); };
  std::unique_ptr<MqttClient> client;
  auto twin = std::make_unique<LoopMqttClient>(loop_, options_for(server, id), MqttHandlers{});
  int sessions = 0;
  MqttHandlers handlers;
  handlers.connected = [&] { ++sessions == 1 ? twin->start() : loop_.stop(); };
  handlers.disconnected = [&](const std::string&) {  // The server has ended the session in favour of the twin.
    twin.reset();
    client->hurry();
  };
  client = std::make_unique<MqttClient>(loop_, options, handlers);
  client->start();
  run();
  EXPECT_EQ(sessions, 2);
  EXPECT_GT(client->crowded_until(), Instant{});
}

// They end only when Paho frees its own state, which they may then still use.
TEST_F(PahoClientTest, PahosThreadsOutliveOurLastClient) {
  Mosquitto server;
  MqttHandlers handlers;
  handlers.connected = [&] { loop_.stop(); };
  auto client = std::make_unique<MqttClient>(loop_, options_for(server, "one"), handlers);
  client->start();
  run();
  const auto threads = [] { return std::ranges::distance(std::filesystem::directory_iterator("/proc/self/task")); };
  const auto before = threads();
  client.reset();
  EXPECT_EQ(threads(), before);
}

// EDGELOG_RECONNECTS=100000 takes half an hour. Under a sanitizer, whose heap mallinfo2() does not see, its own check
// of leaks stands in.
TEST_F(PahoClientTest, ReconnectingThroughTheRelayDoesNotGrow) {
  const char* const given = std::getenv("EDGELOG_RECONNECTS");
  const std::int64_t warm_up = 300, counted = given ? std::stol(given) : 1000;
  Mosquitto server;
  std::vector<std::unique_ptr<MqttClient>> clients(10);
  std::int64_t sessions = 0, before = 0, after = 0;
  for (std::size_t i = 0; i < clients.size(); ++i) {
    MqttOptions options = options_for(server, fmt::format("client-{}", i));
    options.relayed = true;
    options.backoff_max = options.backoff_min;
    MqttHandlers handlers;
    handlers.connected = [&, i] {
      if (++sessions == warm_up) before = static_cast<std::int64_t>(mallinfo2().uordblks);
      if (sessions == warm_up + counted) after = static_cast<std::int64_t>(mallinfo2().uordblks);
      if (sessions >= warm_up + counted) return loop_.stop();
      std::ignore = clients[i]->publish_unconfirmed("t/#", {}, {});  // The server ends the session for that topic.
    };
    clients[i] = std::make_unique<MqttClient>(loop_, options, handlers);
    clients[i]->start();
  }
  run(seconds(600 + counted / 10));
  RecordProperty("growth_bytes", std::to_string(after - before));
  EXPECT_LT(after - before, 200'000);  // The leak had 400 bytes a session; clients in mid-handshake make it vary.
}

TYPED_TEST(MqttClientTest, TellsOfARefusedPublish) {
  Mosquitto server("acl_file FOLDER/acl\n");
  std::unique_ptr<TypeParam> client;
  std::map<std::uint64_t, int> reasons;
  MqttHandlers handlers;
  handlers.connected = [&] {
    ASSERT_TRUE(client->publish("allowed/x", as_bytes("x")));
    ASSERT_TRUE(client->publish("forbidden/x", as_bytes("x")));
  };
  handlers.published = [&](std::uint64_t ticket, int code) {
    reasons[ticket] = code;
    if (reasons.size() == 2) this->loop_.stop();
  };
  client = std::make_unique<TypeParam>(this->loop_, options_for(server, "one"), handlers);
  client->start();
  this->run();
  ASSERT_EQ(reasons.size(), 2u);
  constexpr int nobody_subscribes = std::is_same_v<TypeParam, MqttClient> ? 0 : 0x10;
  EXPECT_EQ(reasons.begin()->second, nobody_subscribes);
  EXPECT_EQ(reasons.rbegin()->second, 0x87) << "not authorised";
  EXPECT_EQ(client->places(), 20u) << "a refusal frees its place";
}

TYPED_TEST(MqttClientTest, TenThousandInOrderThroughTheWindow) {
  Mosquitto server("max_inflight_messages 50\n");
  constexpr int total = 10'000;
  int sent = 0, received = 0, answered = 0;
  bool in_order = true;
  std::unique_ptr<TypeParam> sender, receiver;
  const auto fill = [&] {
    while (sent < total && sender->places() > 0) {
      const auto text = std::to_string(sent);
      ASSERT_TRUE(sender->publish("n", as_bytes(text)));
      ++sent;
    }
  };
  MqttHandlers out;
  std::size_t places = 0;
  out.connected = [&] {
    places = sender->places();
    fill();
  };
  out.published = [&](std::uint64_t, int code) {
    EXPECT_EQ(code, 0);
    ++answered;
    fill();
    if (answered == total && received == total) this->loop_.stop();
  };
  MqttHandlers in;
  in.connected = [&] { sender->start(); };
  in.message = [&](MqttMessage m) {
    in_order &= as_text(m.payload) == std::to_string(received);
    ++received;
    if (answered == total && received == total) this->loop_.stop();
  };
  auto wide = options_for(server, "sender");
  wide.in_flight_max = 1000;
  sender = std::make_unique<TypeParam>(this->loop_, wide, out);
  receiver = std::make_unique<TypeParam>(this->loop_, options_for(server, "receiver"), in);
  receiver->subscribe("n");
  receiver->start();
  const auto begin = boottime_now();
  this->run();
  this->RecordProperty("milliseconds", static_cast<int>(to_millis(boottime_now() - begin)));
  EXPECT_EQ(places, 50u) << "the server's Receive Maximum is the limit";
  EXPECT_EQ(received, total);
  EXPECT_TRUE(in_order);
}

TYPED_TEST(MqttClientTest, RetainedMessagesComeAfterConnected) {
  Mosquitto server;
  std::unique_ptr<TypeParam> first, second;
  bool connected = false, early = false;
  MqttHandlers a, b;
  a.connected = [&] { ASSERT_TRUE(first->publish("kept", as_bytes("x"), true)); };
  a.published = [&](std::uint64_t, int) { second->start(); };
  b.connected = [&] { connected = true; };
  b.message = [&](MqttMessage m) {
    early = !connected;
    EXPECT_TRUE(m.retained);
    this->loop_.stop();
  };
  first = std::make_unique<TypeParam>(this->loop_, options_for(server, "first"), a);
  second = std::make_unique<TypeParam>(this->loop_, options_for(server, "second"), b);
  second->subscribe("kept");
  first->start();
  this->run();
  EXPECT_TRUE(connected);
  EXPECT_FALSE(early);
}

TYPED_TEST(MqttClientTest, RefusesWithoutPlaceOrConnection) {
  Mosquitto server;
  std::unique_ptr<TypeParam> client;
  MqttHandlers handlers;
  handlers.connected = [&] {
    ASSERT_EQ(client->places(), 3u);
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(client->publish("t", as_bytes("x")));
    const auto refused = client->publish("t", as_bytes("x"));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::full);
    this->loop_.stop();
  };
  auto options = options_for(server, "one");
  options.in_flight_max = 3;
  client = std::make_unique<TypeParam>(this->loop_, options, handlers);
  const auto early = client->publish("t", as_bytes("x"));
  ASSERT_FALSE(early);
  EXPECT_EQ(early.error().code, Code::closed);
  client->start();
  this->run();
}

TYPED_TEST(MqttClientTest, ComesBackAfterTheServerWasKilledAndSubscribesAgain) {
  Mosquitto server;
  std::unique_ptr<TypeParam> client;
  int connects = 0, failures = 0;  // since the server was killed
  std::vector<std::string> got;
  MqttHandlers handlers;
  handlers.connected = [&] {
    const auto text = std::to_string(++connects);
    ASSERT_GT(client->places(), 0u);
    ASSERT_TRUE(client->publish("t/x", as_bytes(text)));
  };
  handlers.disconnected = [&](const std::string&) {
    if (++failures == (connects == 1 ? 1 : 3)) server.start();
  };
  handlers.message = [&](MqttMessage m) {
    got.emplace_back(as_text(m.payload));
    if (got.size() == 3) return this->loop_.stop();
    failures = 0;
    server.kill();
  };
  client = std::make_unique<TypeParam>(this->loop_, options_for(server, "one"), handlers);
  client->subscribe("t/#");
  // The server may not listen yet: `disconnected` tells of failed attempts too, so begin when it does.
  Alarm once(this->loop_, [&] { client->start(); });
  for (const Instant limit = boottime_now() + seconds(60); boottime_now() < limit;) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(server.port());
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const bool open = ::connect(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0;
    ::close(fd);
    if (open) break;
    std::this_thread::yield();
    ::usleep(2000);  // allow: sleep, because Mosquitto does not say when it listens
  }
  once.wake_at(boottime_now());
  handlers.disconnected = nullptr;
  this->run();
  EXPECT_EQ(got, (std::vector<std::string>{"1", "2", "3"}));
  EXPECT_EQ(connects, 3);
}

TYPED_TEST(MqttClientTest, TheWillIsSentForAKilledProcessAndNotForAnOrderlyEnd) {
  Mosquitto server;
  std::unique_ptr<TypeParam> watcher, orderly;
  std::vector<std::string> got;
  const auto with_will = [&](const std::string& id) {
    auto options = options_for(server, id);
    options.will = MqttWill{"state/" + id, "offline", true};
    return options;
  };
  pid_t child = -1;
  MqttHandlers watching;
  watching.connected = [&] {
    child = ::fork();
    if (child == 0) {
      ::execl("/proc/self/exe", "/proc/self/exe", "--gtest_filter=MqttClientChild.DISABLED_DiesConnected",
              "--gtest_also_run_disabled_tests", nullptr);
      ::_exit(127);
    }
  };
  MqttHandlers orderly_handlers;
  orderly_handlers.connected = [&] { this->loop_.post([&] { orderly.reset(); }); };
  watching.message = [&](MqttMessage m) {
    got.push_back(m.topic + "=" + std::string(as_text(m.payload)));
    if (m.topic == "state/child") {
      this->loop_.stop();
    } else {
      ADD_FAILURE() << "unexpected will of " << m.topic;
    }
  };
  ::setenv("EDGELOG_TEST_MQTT_PORT", std::to_string(server.port()).c_str(), 1);
  watcher = std::make_unique<TypeParam>(this->loop_, options_for(server, "watcher"), watching);
  watcher->subscribe("state/+");
  orderly = std::make_unique<TypeParam>(this->loop_, with_will("orderly"), orderly_handlers);
  watcher->start();
  orderly->start();
  this->run();
  ::waitpid(child, nullptr, 0);
  EXPECT_EQ(got, (std::vector<std::string>{"state/child=offline"}));
}

// The other process of the test above.
TEST(MqttClientChild, DISABLED_DiesConnected) {
  const char* port = std::getenv("EDGELOG_TEST_MQTT_PORT");
  if (port == nullptr) GTEST_SKIP();
  Loop loop;
  MqttOptions options;
  options.port = static_cast<std::uint16_t>(std::atoi(port));
  options.client_id = "child";
  options.will = MqttWill{"state/child", "offline", false};
  MqttHandlers handlers;
  handlers.connected = [] { ::kill(::getpid(), SIGKILL); };
  MqttClient client(loop, options, handlers);
  client.start();
  loop.run();
}

MqttOptions client_of(const testing::BareMqtt& server) {
  MqttOptions options;
  options.port = server.port();
  options.client_id = "one";
  return options;
}

// What is granted, refused and asked for later, each by its own name; a refusal ends nothing.
TYPED_TEST(MqttClientTest, TellsWhichSubscriptionsAreRefused) {
  testing::BareMqtt server;
  server.refuse({"b", "late"});
  std::vector<std::string> told;
  std::unique_ptr<TypeParam> client;
  MqttHandlers handlers;
  handlers.refused = [&](const std::string& which, const std::vector<std::string>&) {
    told.push_back(which);
    if (told.size() == 1) return client->subscribe("late");
    if (told.size() == 2) client->unsubscribe("b");
    if (told.size() == 3) client->unsubscribe("late");
    if (told.size() == 4) this->loop_.stop();
  };
  client = std::make_unique<TypeParam>(this->loop_, client_of(server), handlers);
  for (const char* filter : {"a", "b", "c"}) client->subscribe(filter);
  client->start();
  this->run();
  EXPECT_TRUE(client->connected());
  const std::vector<std::string> expected{
      "1 of 3 refused, such as b (reason 0x87: not authorised; check the server's access list)",
      "2 of 4 refused, such as b (reason 0x87: not authorised; check the server's access list)",
      "1 of 3 refused, such as late (reason 0x87: not authorised; check the server's access list)", ""};
  EXPECT_EQ(told, expected);
}

TYPED_TEST(MqttClientTest, TellsEachRefusalWhereTheFirstIsRefused) {
  testing::BareMqtt server;
  server.refuse({"a", "c"});
  std::string told;
  MqttHandlers handlers;
  handlers.refused = [&](const std::string& which, const std::vector<std::string>&) {
    told = which;
    if (which.starts_with("2")) this->loop_.stop();
  };
  TypeParam client(this->loop_, client_of(server), handlers);
  for (const char* filter : {"a", "b", "c", "d"}) client.subscribe(filter);
  client.start();
  this->run();
  EXPECT_EQ(told, "2 of 4 refused, such as a (reason 0x87: not authorised; check the server's access list)");
}

// Each of them is asked for alone, in every round; that is no news.
TYPED_TEST(MqttClientTest, TellsOnceThatAllAreRefused) {
  testing::BareMqtt server;
  std::set<std::string> all;
  for (int i = 0; i < 40; ++i) all.insert(fmt::format("up/{:02}", i));
  server.refuse(all);
  std::vector<std::string> told;
  MqttHandlers handlers;
  handlers.refused = [&](const std::string& which, const std::vector<std::string>& filters) {
    told.push_back(which);
    EXPECT_EQ(filters.empty(), which.empty());
    if (which.empty()) this->loop_.stop();
  };
  MqttOptions options = client_of(server);
  options.refused_pause = milliseconds(20);
  TypeParam client(this->loop_, options, handlers);
  for (const auto& filter : all) client.subscribe(filter);
  Alarm look(this->loop_, [&] {
    if (server.subscribes() > 4 * all.size()) return server.refuse({});
    look.wake_at(boottime_now() + milliseconds(20));
  });
  look.wake_at(boottime_now());
  client.start();
  this->run();
  ASSERT_FALSE(told.empty());
  EXPECT_EQ(told.front(),
            "40 of 40 refused, such as up/00 (reason 0x87: not authorised; check the server's access list)");
  EXPECT_EQ(told.back(), "");
  EXPECT_LE(told.size(), 3u) << "some may be granted a round before the others";
}

// More of them than anybody sends, in one packet, which Mosquitto too would pass on.
TYPED_TEST(MqttClientTest, KeepsFewUserProperties) {
  testing::BareMqtt server;
  constexpr std::size_t count = 20'000;
  std::string body("\0\1t", 3);                              // topic
  const std::size_t properties = count * 5;                  // 0x26, two empty strings
  for (std::size_t left = properties; left > 0; left >>= 7)  // a variable byte integer
    body += static_cast<char>((left & 0x7f) | (left > 0x7f ? 0x80 : 0));
  for (std::size_t i = 0; i < count; ++i) body += std::string("\x26\0\0\0\0", 5);
  std::string packet("\x30");  // PUBLISH, QoS 0
  for (std::size_t left = body.size(); left > 0; left >>= 7)
    packet += static_cast<char>((left & 0x7f) | (left > 0x7f ? 0x80 : 0));
  packet += body;
  server.then(Buffer(as_bytes(packet).begin(), as_bytes(packet).end()));
  std::size_t kept = 0;
  MqttHandlers handlers;
  handlers.message = [&](MqttMessage m) {
    kept = m.properties.size();
    this->loop_.stop();
  };
  TypeParam client(this->loop_, client_of(server), handlers);
  client.subscribe("t");
  client.start();
  this->run();
  EXPECT_EQ(kept, user_properties_max);
}

// Others have their turn while much is there.
TYPED_TEST(MqttClientTest, ManyMessagesDoNotHoldTheLoop) {
  testing::BareMqtt server;
  constexpr int total = 2000;
  std::string packets;
  for (int i = 0; i < total; ++i) packets += std::string("\x30\4\0\1t\0", 6);
  server.then(Buffer(as_bytes(packets).begin(), as_bytes(packets).end()));
  int came = 0, in_turn = 0, most = 0;
  MqttHandlers handlers;
  handlers.message = [&](const MqttMessage&) {
    if (came == 0)  // all the others come while the loop is held up by this one
      while (::poll(nullptr, 0, 100) < 0) {
      }
    if (++in_turn == 1) this->loop_.post([&] { most = std::max(most, std::exchange(in_turn, 0)); });
    if (++came == total) this->loop_.stop();
  };
  TypeParam client(this->loop_, client_of(server), handlers);
  client.subscribe("t");
  client.start();
  this->run();
  EXPECT_EQ(came, total);
  EXPECT_GT(most, 0);
  EXPECT_LE(most, 128);
}

TYPED_TEST(MqttClientTest, SeesThatAnotherClientTookTheSession) {
  Mosquitto server;
  std::unique_ptr<TypeParam> first, second;
  std::string why;
  bool asked = false;
  MqttHandlers a;
  a.connected = [&] {
    if (!std::exchange(asked, true)) second->start();
  };
  a.disconnected = [&](const std::string& reason) {
    if (!asked) return;  // the server was not up yet
    why = reason;
    this->loop_.stop();
  };
  first = std::make_unique<TypeParam>(this->loop_, options_for(server, "same"), a);
  second = std::make_unique<TypeParam>(this->loop_, options_for(server, "same"), MqttHandlers{});
  first->start();
  this->run();
  EXPECT_NE(why, "");
}

// What an owner cannot take stays at the server.
TEST(LoopMqttClientTest, HoldsBackTheServer) {
  if (mosquitto_path().empty()) GTEST_SKIP() << "no mosquitto here";
  Mosquitto server("max_inflight_messages 10\n");
  constexpr std::size_t total = 50;
  Loop loop;
  Alarm guard(loop, [&] { loop.stop(); });
  guard.wake_at(boottime_now() + seconds(60));
  std::unique_ptr<LoopMqttClient> sender, receiver;
  std::size_t sent = 0, taken = 0, received = 0;
  const auto fill = [&] {
    for (; sent < total && sender->places() > 0; ++sent) ASSERT_TRUE(sender->publish("n", as_bytes("x")));
  };
  MqttHandlers out;
  out.connected = fill;
  out.published = [&](std::uint64_t, int) {
    fill();
    if (++taken < total) return;
    EXPECT_LE(received, 10u);
    receiver->hold(false);
  };
  MqttHandlers in;
  in.connected = [&] { sender->start(); };
  in.message = [&](const MqttMessage&) {
    if (++received == total) loop.stop();
  };
  sender = std::make_unique<LoopMqttClient>(loop, options_for(server, "sender"), out);
  receiver = std::make_unique<LoopMqttClient>(loop, options_for(server, "receiver"), in);
  receiver->hold(true);
  receiver->subscribe("n");
  receiver->start();
  loop.run();
  EXPECT_EQ(received, total);
}

}  // namespace
}  // namespace edgelog::io
