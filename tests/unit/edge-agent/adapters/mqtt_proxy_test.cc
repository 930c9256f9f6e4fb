// A device, the proxy, and a server that speaks only MQTT 3.1.1, all on one loop over loopback; the log is durable when
// the test says so.
#include "edge-agent/adapters/inputs/mqtt_proxy.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "common/net/byte_link.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/json_parser.h"

namespace edgelog::agent {
namespace {

using mqtt::Version;

struct SlowLog : EventLog {
  void commit(CommitWork work, std::function<void(CommitDone)> done) override {
    waiting.emplace_back(std::move(work), std::move(done));
  }
  void read_batch(StreamId, EventIndex, std::function<void(Result<Buffer>)>) override {}
  LogUsage usage() const override { return {0, 1 << 30, false}; }
  bool finish() {
    if (waiting.empty()) return false;
    auto [work, done] = std::move(waiting.front());
    waiting.pop_front();
    CommitDone result;
    for (const Op& op : work.transaction.ops)
      if (std::holds_alternative<Seal>(op)) result.sealed_bytes.push_back(100);
    result.work = std::move(work);
    done(std::move(result));
    return true;
  }
  std::deque<std::pair<CommitWork, std::function<void(CommitDone)>>> waiting;
};

struct AbsentUplink : Uplink {
  bool connected() const override { return false; }
  Result<std::uint64_t> publish(const std::string&, Bytes, std::optional<std::int32_t>, bool) override {
    return Error{Code::closed, "none"};
  }
};

// One side of MQTT connections, which notes what it gets.
struct Peer {
  explicit Peer(io::Loop& loop, bool answers)
      : link(loop, {.opened = {},
                    .received = [this, answers](Bytes data) { return receive(data, answers); },
                    .closed = [this](const std::string&) { closed = true; }}) {}

  std::size_t receive(Bytes data, bool answers) {
    if (data[0] == std::byte{0x16}) return link.close(), data.size();  // the probe tries TLS
    std::size_t used = 0;
    for (;;) {
      const mqtt::Cut cut = mqtt::cut_packet(data.subspan(used), 1 << 20);
      if (cut.result != mqtt::Cut::Result::packet) return used;
      used += cut.bytes;
      got.push_back(cut.frame.type);
      if (answers) answer(cut.frame);
    }
  }
  void answer(const mqtt::Frame& frame) {
    mqtt::Publish publish;
    if (mqtt::Connect hello; decode(frame, Version::v311, hello)) {
      mqtt::Connack connack;
      connack.reason = hello.level == 5 ? 1 : 0;
      return send(connack);
    }
    if (frame.type == mqtt::Type::pingreq) return send(mqtt::Pingresp{});
    if (!decode(frame, Version::v311, publish) || publish.qos != mqtt::Qos::at_least_once) return;
    mqtt::Puback ack;
    ack.id = publish.id;
    send(ack);
  }
  template <class P>
  void send(const P& packet) {
    Buffer bytes;
    encode(packet, Version::v311, bytes);
    link.send(bytes);
  }
  std::size_t count(mqtt::Type type) const {
    return static_cast<std::size_t>(std::count(got.begin(), got.end(), type));
  }

  std::vector<mqtt::Type> got;
  bool closed = false;
  io::ByteLink link;
};

struct MqttProxyTest : ::testing::Test {
  MqttProxyTest() {
    EXPECT_TRUE(listener.start("127.0.0.1", 0));
    open();
  }
  void open() {
    MqttProxyOptions options;
    options.port = 0;
    options.server.port = listener.port();
    proxy = std::make_unique<MqttProxy>(loop, options, intake, driver);
    EXPECT_TRUE(proxy->start());
  }
  static Config config() {
    Config config;
    config.agent = "edge-1";
    return config;
  }
  std::unique_ptr<Peer> device(std::string_view id = "door-1") {
    auto made = std::make_unique<Peer>(loop, false);
    made->link.dial({"127.0.0.1", proxy->port()});
    mqtt::Connect hello;
    hello.level = 4;
    hello.client_id = id;
    made->send(hello);
    EXPECT_TRUE(until([&] { return made->closed || made->count(mqtt::Type::connack) == 1; }));
    return made;
  }
  static mqtt::Publish event(std::uint16_t id, std::string_view payload = "{}") {
    mqtt::Publish publish;
    publish.topic = "events/doors/front";
    publish.qos = mqtt::Qos::at_least_once;
    publish.id = id;
    publish.payload = as_bytes(payload);
    return publish;
  }
  // Lets the loop work until that holds. False: it does not, however long one waits.
  bool until(const std::function<bool()>& holds) {
    for (int turn = 0; turn < 200'000 && !holds(); ++turn) {
      loop.post([] {});
      loop.run_one();
    }
    return holds();
  }
  void commit() {
    now.now = now.now + seconds(2);
    driver.wake();
    while (log.finish()) driver.settle();
  }
  std::uint64_t taken() const { return driver.core().counts().events_taken; }

  io::Loop loop;
  SlowLog log;
  AbsentUplink uplink;
  Moment now{Instant{1'000'000'000}, WallMillis{1'700'000'000'000}};
  Driver driver{config(), {}, 1, false, "test", {log, uplink, [this] { return now; }, [](Instant) {}}};
  JsonParser parser{64 << 10};
  Intake intake{{"site", "site-a", "edge-1", 64 << 10},
                std::move(*find_mapping("plain-json")),
                driver,
                [this](Bytes document, JsonObject& out) { return parser.parse(document, out); }};
  std::vector<std::unique_ptr<Peer>> servers;
  io::Listener listener{loop, [this](std::unique_ptr<io::Stream> stream, const io::Listener::Hosts&) {
                          servers.push_back(std::make_unique<Peer>(loop, true));
                          servers.back()->link.adopt(std::move(stream));
                        }};
  std::unique_ptr<MqttProxy> proxy;
};

TEST_F(MqttProxyTest, APubackMeansThatTheEventIsDurable) {
  const auto door = device();
  door->send(event(1));
  mqtt::Publish other = event(2);
  other.topic = "lights";
  door->send(other);
  EXPECT_TRUE(until([&] { return taken() == 1; }));
  EXPECT_FALSE(log.waiting.empty()) << "the commit waits for no timer";
  door->send(mqtt::Pingreq{});
  EXPECT_TRUE(until([&] { return door->count(mqtt::Type::pingresp) == 1; }));
  EXPECT_EQ(door->count(mqtt::Type::puback), 0U);
  commit();
  EXPECT_TRUE(until([&] { return door->count(mqtt::Type::puback) == 2; }));
  EXPECT_EQ(servers.back()->count(mqtt::Type::publish), 2U);
}

TEST_F(MqttProxyTest, WhatIsSentAgainAfterANewConnectionIsStoredOnce) {
  auto door = device();
  door->send(event(1));
  EXPECT_TRUE(until([&] { return taken() == 1; }));
  door = device();
  mqtt::Publish again = event(1);
  again.duplicate = true;
  door->send(again);
  door->send(event(2));
  EXPECT_TRUE(until([&] { return taken() == 2; }));
  EXPECT_EQ(door->count(mqtt::Type::puback), 0U);
  commit();
  EXPECT_TRUE(until([&] { return door->count(mqtt::Type::puback) == 2; }));
  EXPECT_EQ(taken(), 2U);
}

TEST_F(MqttProxyTest, ADeviceIsToldThatTheServerIsNotThere) {
  listener.stop();
  const auto door = device();
  EXPECT_TRUE(until([&] { return door->closed; }));
  EXPECT_EQ(door->count(mqtt::Type::connack), 1U);
  EXPECT_TRUE(until([&] { return !proxy->problem().empty(); }));
  EXPECT_TRUE(proxy->problem().ends_with("connection refused: nothing listens there; check host and port"))
      << proxy->problem();
}

TEST_F(MqttProxyTest, WhenTheServerGoesTheDeviceIsDisconnected) {
  const auto door = device();
  door->send(event(1));
  EXPECT_TRUE(until([&] { return taken() == 1; }));
  servers.clear();
  while (!door->closed) loop.run_one();
  EXPECT_EQ(door->count(mqtt::Type::puback), 0U);
}

TEST_F(MqttProxyTest, WhatADeviceSaysBeforeItGoesReachesTheServer) {
  auto door = device();
  mqtt::Publish last = event(0);
  last.qos = mqtt::Qos::at_most_once;
  door->send(last);
  door->send(mqtt::Disconnect{});
  door->link.flush();
  door.reset();
  EXPECT_TRUE(until([&] { return servers.back()->closed; }));
  EXPECT_EQ(servers.back()->got,
            (std::vector{mqtt::Type::connect, mqtt::Type::publish, mqtt::Type::pingreq, mqtt::Type::disconnect}));
  EXPECT_EQ(taken(), 1U);
}

TEST_F(MqttProxyTest, ASlowLogHoldsDevicesAndLosesNothing) {
  const auto door = device();
  const std::string large = R"({"x":")" + std::string(60'000, 'x') + "\"}";
  constexpr std::uint16_t events = 600;  // 36 MB: more than may wait in the core, and more than is read from a device
  for (std::uint16_t id = 1; id <= events; ++id) door->send(event(id, large));
  EXPECT_TRUE(until([&] { return proxy->counts().waiting_bytes.value() > 1 << 20; }));
  const std::uint64_t before = taken();
  EXPECT_LT(before, events);
  for (int turn = 0; turn < 1000 && door->count(mqtt::Type::puback) < events; ++turn) {
    commit();
    until([&] { return !log.waiting.empty() || door->count(mqtt::Type::puback) == events; });
  }
  EXPECT_EQ(door->count(mqtt::Type::puback), events);
  EXPECT_EQ(taken(), events);
  EXPECT_LT(proxy->counts().waiting_bytes.value(), 1 << 20);
}

TEST_F(MqttProxyTest, WhenItStopsItIsIdleOnceEverythingIsDurable) {
  const auto door = device();
  door->send(event(1));
  EXPECT_TRUE(until([&] { return taken() == 1; }));
  proxy->stop();
  EXPECT_FALSE(proxy->idle());
  commit();
  EXPECT_TRUE(proxy->idle());
  proxy.reset();
  EXPECT_TRUE(until([&] { return door->closed; }));
  EXPECT_EQ(door->count(mqtt::Type::puback), 1U);
}

}  // namespace
}  // namespace edgelog::agent
