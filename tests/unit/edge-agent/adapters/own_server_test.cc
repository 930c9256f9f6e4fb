// Devices and a proxy that has no server.
#include "common/io/files.h"
#include "common/sasl/password_file.h"
#include "tests/unit/edge-agent/adapters/log_bench.h"
#include "tests/unit/edge-agent/adapters/proxy_bench.h"

namespace edgelog::agent::proxy_bench {
namespace {

struct OwnServerTest : ProxyBench {
  OwnServerTest() {
    set_users({"door", "lamp"});
    open();
    commit();
  }
  void set_users(const std::vector<std::string>& users) {
    std::string lines;
    for (const std::string& user : users) lines = sasl::with_random_password(lines, user, "secret");
    EXPECT_TRUE(io::replace_file(folder.path + "/users", lines));
  }
  void open(std::size_t connections_max = 1000) {
    MqttProxyOptions options;
    options.port = 0;
    options.users_file = folder.path + "/users";
    options.connections_max = connections_max;
    proxy.reset();
    proxy = std::make_unique<MqttProxy>(loop, options, intake, driver);
    proxy->restore(log.rows);
    EXPECT_TRUE(proxy->start());
  }
  // Another thread hashes, so the number of turns says nothing.
  void await(const std::function<bool()>& holds) {
    while (!holds()) loop.run_one();
  }
  std::unique_ptr<Peer> dial() {
    auto made = std::make_unique<Peer>(loop, false);
    made->link.dial({"127.0.0.1", proxy->port()});
    return made;
  }
  std::unique_ptr<Peer> knock(std::string_view user, std::string_view password, std::string_view id,
                              bool clean = true) {
    auto made = dial();
    mqtt::Connect hello;
    hello.level = 4;
    hello.client_id = id;
    hello.clean_start = clean;
    if (!user.empty()) hello.user = user, hello.password = as_bytes(password);
    made->send(hello);
    return made;
  }
  mqtt::Connack connack_of(const Peer& peer) {
    await([&] { return !peer.got.empty(); });
    mqtt::Connack packet;
    EXPECT_TRUE(decode(mqtt::beginning(peer.last), mqtt::Version::v311, packet));
    return packet;
  }
  std::unique_ptr<Peer> device(std::string_view user, std::string_view id) {
    auto made = knock(user, "secret", id);
    EXPECT_EQ(connack_of(*made).reason, 0);
    return made;
  }
  static mqtt::Subscribe subscription(std::string_view filter, std::uint8_t qos) {
    return {{}, 1, {}, {{filter, qos}}};
  }
  std::unique_ptr<Peer> subscriber(std::string_view user, std::string_view id, std::string_view filter,
                                   std::uint8_t qos) {
    auto made = device(user, id);
    made->send(subscription(filter, qos));
    await([&] { return made->count(mqtt::Type::suback) == 1; });
    return made;
  }
  // Returns once everything that was on its way to this peer has arrived.
  void ping(Peer& peer) {
    const std::size_t before = peer.count(mqtt::Type::pingresp);
    peer.send(mqtt::Pingreq{});
    await([&] { return peer.count(mqtt::Type::pingresp) > before; });
  }
  bool give(Duration expires_in = seconds(3600)) {
    return proxy->give({"lamps/1/set", "on", {"lamp"}, expires_in},
                       [this](CommandFate fate) { fates.push_back(fate); });
  }

  Folder folder;
  std::vector<CommandFate> fates;
  std::unique_ptr<MqttProxy> proxy;
};

TEST_F(OwnServerTest, APubackMeansThatTheEventIsDurable) {
  const auto door = device("door", "a");
  door->send(event(1));
  ping(*door);
  EXPECT_EQ(taken(), 1U);
  EXPECT_EQ(door->count(mqtt::Type::puback), 0U);
  commit();
  await([&] { return door->count(mqtt::Type::puback) == 1; });
}

TEST_F(OwnServerTest, NothingIsTakenWithoutTheRightLogin) {
  device("door", "right");
  for (const auto& [user, password, code] :
       {std::tuple{"", "", 5}, {"door", "wrong", 4}, {"door", "", 4}, {"hunter2", "secret", 4}}) {
    const auto stranger = knock(user, password, "a");
    stranger->send(event(1));
    EXPECT_EQ(connack_of(*stranger).reason, code);
    await([&] { return stranger->closed; });
  }
  EXPECT_EQ(taken(), 0U);
  EXPECT_EQ(proxy->wrong_logins()->value(), 4U);
  ASSERT_EQ(proxy->notes().size(), 1U);
  EXPECT_NE(proxy->notes()[0].find("127.0.0.1 sent no user name"), std::string::npos);
}

TEST_F(OwnServerTest, GuessesWaitWhileOtherUsersAndEventsPass) {
  const auto door = device("door", "a");
  std::vector<std::unique_ptr<Peer>> guesses;
  for (int i = 0; i < 100; ++i) guesses.push_back(knock("door", "guess " + std::to_string(i), "a"));
  await([&] { return proxy->wrong_logins()->value() >= 5; });
  for (int i = 0; i < 50; ++i) device("lamp", std::to_string(i));
  door->send(event(1));
  ping(*door);
  EXPECT_EQ(taken(), 1U);
  EXPECT_LT(proxy->wrong_logins()->value(), 100U) << "the last ones time out before their turn";
}

TEST_F(OwnServerTest, DevicesWithAnOldPasswordDoNotHoldUpTheRightOneAtTheirAddress) {
  std::vector<std::unique_ptr<Peer>> stale;
  for (int i = 0; i < 100; ++i) stale.push_back(knock("door", "old", "a"));
  await([&] { return proxy->wrong_logins()->value() >= 5; });
  device("door", "b");
  EXPECT_LT(proxy->wrong_logins()->value(), 100U) << "they are slowed down too";
}

TEST_F(OwnServerTest, ALoginThatWasWrongWorksOnceItIsInTheFile) {
  EXPECT_EQ(connack_of(*knock("meter", "secret", "a")).reason, 4);
  set_users({"meter"});
  device("meter", "a");
}

TEST_F(OwnServerTest, ConnectionsWithoutALoginShareFourMegabytes) {
  std::string unfinished = "\x10\xff\xff\x03";  // a CONNECT of 65,535 bytes
  unfinished.resize(60'000);
  std::vector<std::unique_ptr<Peer>> strangers;
  for (int i = 0; i < 150; ++i) strangers.emplace_back(dial())->link.send(as_bytes(unfinished));
  std::int64_t most = 0;
  await([&] {
    most = std::max(most, proxy->counts().waiting_bytes.value());
    return std::ranges::count_if(strangers, [](const auto& one) { return one->closed; }) >= 80;
  });
  EXPECT_LT(most, 5 << 20);
  device("door", "a");
}

TEST_F(OwnServerTest, AHugeConnectIsRefusedHoweverFastItComes) {
  const std::string large(60'000, 'x');
  const auto stranger = knock(large, large, "a");
  await([&] { return stranger->closed; });
  EXPECT_EQ(proxy->wrong_logins()->value(), 0U);
}

TEST_F(OwnServerTest, SilentConnectionsMakeRoomForADevice) {
  open(8);
  std::vector<std::unique_ptr<Peer>> silent;
  for (int i = 0; i < 20; ++i) {
    silent.push_back(dial());
    await([&] { return i < 4 || silent[static_cast<std::size_t>(i - 4)]->closed; });
  }
  device("door", "a");
}

TEST_F(OwnServerTest, TheNextLoginAlreadyMeetsTheChangedUsers) {
  device("door", "a");
  set_users({"meter"});
  device("meter", "b");
  EXPECT_EQ(connack_of(*knock("door", "secret", "c")).reason, 4);
}

TEST_F(OwnServerTest, AClientTakesOverOnlyItsOwnUsersConnection) {
  const auto first = device("door", "esp"), other = device("lamp", "esp");
  ping(*first);
  const auto second = device("door", "esp");
  await([&] { return first->closed; });
  ping(*other);
  ping(*second);
}

TEST_F(OwnServerTest, ASessionIsDurableBeforeItIsConfirmedAndOutlivesTheAgent) {
  auto lamp = knock("lamp", "secret", "a", false);
  const auto bystander = device("door", "b");
  for (const mqtt::Type answer : {mqtt::Type::connack, mqtt::Type::suback}) {
    if (answer == mqtt::Type::suback) lamp->send(subscription("lamps/+/set", 1));
    await([&] { return !log.waiting.empty(); });
    ping(*bystander);
    EXPECT_EQ(lamp->count(answer), 0U);
    commit();
    await([&] { return lamp->count(answer) == 1; });
  }
  open();
  lamp = knock("lamp", "secret", "a", false);
  EXPECT_TRUE(connack_of(*lamp).session_present);
  lamp->send(subscription("lamps/+/set", 1));
  ping(*lamp);
  EXPECT_TRUE(log.waiting.empty()) << "the same again costs no write";
  EXPECT_TRUE(give());
}

TEST_F(OwnServerTest, NothingPassesBetweenDevicesAndANoteSaysSo) {
  const auto door = subscriber("door", "door\n1", "events/doors/front", 1);
  door->send(event(1));
  ping(*door);
  const auto hub = subscriber("lamp", "hub", "events/#", 1);
  EXPECT_TRUE(proxy->notes().empty());
  door->send(event(2));
  ping(*door);
  ping(*hub);
  EXPECT_EQ(door->count(mqtt::Type::publish) + hub->count(mqtt::Type::publish), 0U);
  ASSERT_EQ(proxy->notes().size(), 1U);
  EXPECT_TRUE(proxy->notes()[0].starts_with(R"(client "hub" subscribes to events/doors/front, which client "door?1")"));
}

TEST_F(OwnServerTest, ALaterSubscriberGetsNoRetainedMessageAndANoteSaysSo) {
  const auto door = device("door", "a");
  mqtt::Publish retained = event(1);
  retained.retain = true;
  door->send(retained);
  ping(*door);
  const auto hub = subscriber("lamp", "hub", "events/#", 1);
  ping(*hub);
  EXPECT_EQ(hub->count(mqtt::Type::publish), 0U);
  ASSERT_EQ(proxy->notes().size(), 1U);
  EXPECT_TRUE(proxy->notes()[0].starts_with(R"(client "hub" subscribes to events/doors/front)"));
}

TEST_F(OwnServerTest, ACommandGoesOnlyToASubscriberWithANamedLogin) {
  const auto door = subscriber("door", "a", "#", 1), other = subscriber("lamp", "b", "lamps/2/set", 1);
  EXPECT_FALSE(give());
  const auto lamp = subscriber("lamp", "c", "lamps/1/#", 2);
  ASSERT_TRUE(give());
  await([&] { return lamp->count(mqtt::Type::publish) == 1; });
  mqtt::Publish got;
  ASSERT_TRUE(decode(mqtt::beginning(lamp->last), mqtt::Version::v311, got));
  EXPECT_TRUE(got.qos == mqtt::Qos::at_least_once && !got.retain && as_text(got.payload) == "on");
  EXPECT_TRUE(fates.empty());
  lamp->send(mqtt::Puback{{}, got.id, 0, {}});
  await([&] { return !fates.empty(); });
  ping(*door);
  ping(*other);
  EXPECT_EQ(fates, std::vector{CommandFate::acknowledged});
  EXPECT_EQ(door->count(mqtt::Type::publish) + other->count(mqtt::Type::publish), 0U);
}

TEST_F(OwnServerTest, ACommandWithoutAnAcknowledgementIsNeverCalledAcknowledged) {
  auto lamp = subscriber("lamp", "a", "lamps/1/set", 0);
  ASSERT_TRUE(give());
  lamp = subscriber("lamp", "a", "lamps/1/set", 1);
  ASSERT_TRUE(give());
  lamp = subscriber("lamp", "a", "lamps/1/set", 1);
  EXPECT_EQ(lamp->count(mqtt::Type::publish), 0U) << "it is not sent again";
  ASSERT_TRUE(give(Duration{0}));
  await([&] { return lamp->closed && fates.size() == 3; });
  EXPECT_EQ(fates, (std::vector{CommandFate::sent_without_ack, CommandFate::unknown, CommandFate::unknown}));
}

}  // namespace
}  // namespace edgelog::agent::proxy_bench
