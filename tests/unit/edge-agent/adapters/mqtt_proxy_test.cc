// A device, the proxy, and a server that speaks only MQTT 3.1.1.
#include "tests/unit/edge-agent/adapters/proxy_bench.h"

namespace edgelog::agent::proxy_bench {
namespace {

struct MqttProxyTest : ProxyBench {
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
}  // namespace edgelog::agent::proxy_bench
