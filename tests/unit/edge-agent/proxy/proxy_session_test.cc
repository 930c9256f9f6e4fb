#include "edge-agent/proxy/proxy_session.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace edgelog::agent {
namespace {

using mqtt::Qos;
using mqtt::Version;

template <class P>
Buffer packet(const P& what, Version version = Version::v5) {
  Buffer out;
  encode(what, version, out);
  return out;
}

mqtt::Publish publish_of(std::string_view topic, std::uint16_t id, std::string_view payload) {
  mqtt::Publish packet;
  packet.topic = topic;
  packet.id = id;
  packet.qos = id == 0 ? Qos::at_most_once : Qos::at_least_once;
  packet.payload = as_bytes(payload);
  return packet;
}

Buffer puback(std::uint16_t id, std::uint8_t reason = 0) {
  mqtt::Puback ack;
  ack.reason = reason;
  ack.id = id;
  return packet(ack);
}

struct ProxySessionTest : ::testing::Test {
  // What one side sends, as a stream that arrives in pieces of `piece` bytes.
  Buffer device_sends(const Buffer& bytes, std::size_t piece = SIZE_MAX) { return sends(bytes, piece, true); }
  Buffer server_sends(const Buffer& bytes, std::size_t piece = SIZE_MAX) { return sends(bytes, piece, false); }
  Buffer sends(const Buffer& bytes, std::size_t piece, bool device) {
    for (std::size_t at = 0; at < bytes.size(); at += std::min(piece, bytes.size() - at)) {
      const Bytes part = Bytes(bytes).subspan(at, std::min(piece, bytes.size() - at));
      if (device) {
        session.from_device(now, part);
      } else {
        append(unused, part);
        unused.erase(unused.begin(), unused.begin() + static_cast<std::ptrdiff_t>(session.from_server(now, unused)));
      }
      session.advance(now);
      if (session.phase() == ProxySession::Phase::introduced) session.connect(true);
    }
    return device ? session.take_for_server() : session.take_for_device();
  }
  void connect(std::uint16_t aliases = 0) {
    hello.client_id = "door-1";
    mqtt::Connect upgraded = hello;
    upgraded.level = 5;
    EXPECT_EQ(device_sends(packet(hello, hello.version())), packet(upgraded));
    if (aliases > 0) accepted.properties.topic_alias_maximum = aliases;
    EXPECT_EQ(server_sends(packet(accepted)), packet(accepted, hello.version()));
  }
  Buffer commit() {
    Buffer acks;
    in_flight->durable(1, acks);
    session.acknowledge(acks);
    return session.take_for_device();
  }
  Buffer after_deadline() {
    session.advance(now = session.deadline());
    return session.take_for_server();
  }
  std::vector<std::string> events() {
    std::vector<std::string> all;
    for (; in_flight->next() != nullptr; in_flight->taken(1))
      all.push_back(in_flight->next()->topic + "=" + std::string(as_text(in_flight->next()->payload)));
    return all;
  }

  std::shared_ptr<InFlight> in_flight = std::make_shared<InFlight>();
  std::string admitted, denied;
  Instant now{};
  ProxySession session{{100, [](std::string_view topic) { return topic.starts_with("door"); },
                        [this](std::string_view client) {
                          admitted = client;
                          return in_flight;
                        },
                        [this](std::string_view topic, std::uint8_t) { denied = topic; }},
                       now};
  mqtt::Connect hello;
  mqtt::Connack accepted;
  Buffer unused;
};

TEST_F(ProxySessionTest, PassesEveryPacketUnchanged) {
  connect();
  EXPECT_EQ(admitted, "door-1");
  Buffer sent = packet(publish_of("light", 1, "on"));
  append(sent, packet(publish_of("door", 2, "open")));
  append(sent, packet(mqtt::Pingreq{}));
  mqtt::Subscribe subscribe;
  subscribe.id = 3;
  subscribe.subscriptions = {{"#", 1}};
  append(sent, packet(subscribe));
  for (const std::size_t piece : {1, 7, 1000}) {
    EXPECT_EQ(device_sends(sent, piece), sent);
    server_sends(puback(1));
    server_sends(puback(2));
  }
  Buffer received = packet(publish_of("a", 9, "x"));
  append(received, packet(mqtt::Pingresp{}));
  for (const std::size_t piece : {1, 7, 1000}) EXPECT_EQ(server_sends(received, piece), received);
}

TEST_F(ProxySessionTest, HoldsBackTheAcknowledgementsOfEventsOnly) {
  connect();
  device_sends(packet(publish_of("light", 1, "on")));
  device_sends(packet(publish_of("door", 2, "open")));
  Buffer acks = puback(1);
  append(acks, puback(2));
  EXPECT_EQ(server_sends(acks), puback(1));
  EXPECT_EQ(events(), std::vector<std::string>{"door=open"});
  EXPECT_EQ(commit(), puback(2));
}

TEST_F(ProxySessionTest, TakesNothingFromAClientBeforeTheServerAcceptsIt) {
  Buffer sent = packet(hello);
  append(sent, packet(publish_of("door", 0, "open")));
  EXPECT_EQ(device_sends(sent), packet(hello));
  mqtt::Connack refused;
  refused.reason = 0x87;
  EXPECT_EQ(server_sends(packet(refused)), packet(refused));
  EXPECT_EQ(session.phase(), ProxySession::Phase::closed);
  EXPECT_TRUE(session.take_for_server().empty());
  EXPECT_TRUE(in_flight->empty());
}

TEST_F(ProxySessionTest, KnowsTheTopicBehindAnAlias) {
  connect(2);
  mqtt::Publish first = publish_of("door/1", 1, "open"), next = publish_of("", 2, "shut");
  first.properties.topic_alias = next.properties.topic_alias = 2;
  EXPECT_EQ(device_sends(packet(first)), packet(first));
  EXPECT_EQ(device_sends(packet(next)), packet(next));
  server_sends(puback(1));
  server_sends(puback(2));
  EXPECT_EQ(events(), (std::vector<std::string>{"door/1=open", "door/1=shut"}));
}

// The first publish after a connection broke is one that the server has already: it stays here, alias and all.
TEST_F(ProxySessionTest, TheServerHearsTheTopicOfAnAliasThatCameWithAResend) {
  mqtt::Publish first = publish_of("door/1", 1, "open");
  Buffer nothing;
  in_flight->publish(first, {"door/1", Buffer(first.payload.begin(), first.payload.end())}, nothing);
  in_flight->answered(1, 0, puback(1), nothing);
  in_flight->disconnected();
  connect(2);
  const std::string large(1 << 20, 'x');
  mqtt::Publish next = publish_of("", 2, large), last = publish_of("", 3, "shut");
  first.properties.topic_alias = next.properties.topic_alias = last.properties.topic_alias = 2;
  first.duplicate = true;
  EXPECT_TRUE(device_sends(packet(first)).empty());
  mqtt::Publish named = next;
  named.topic = "door/1";
  EXPECT_EQ(device_sends(packet(next), 5000), packet(named));
  EXPECT_EQ(device_sends(packet(last)), packet(last)) << "once is enough";
}

TEST_F(ProxySessionTest, PassesWhatIsTooLargeInPartsAndKeepsTheBeginning) {
  connect();
  const std::string large(1 << 20, 'x');
  const Buffer sent = packet(publish_of("door", 1, large));
  EXPECT_EQ(device_sends(sent, 5000), sent);
  EXPECT_EQ(server_sends(sent, 5000), sent);
  server_sends(puback(1));
  EXPECT_EQ(in_flight->next()->whole_bytes, large.size());
  const auto all = events();
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all[0].size(), std::string("door=").size() + 101) << "one byte more than an event may have";
  commit();
  const Buffer other = packet(publish_of("camera", 2, large));
  EXPECT_EQ(device_sends(other, 70'000), other);
  EXPECT_EQ(server_sends(puback(2)), puback(2));
}

TEST_F(ProxySessionTest, AnAcknowledgementWaitsForTheEndOfTheServersPacket) {
  connect();
  device_sends(packet(publish_of("door", 1, "open")));
  server_sends(puback(1));
  events();
  const Buffer large = packet(publish_of("camera", 0, std::string(1000, 'x')));
  const std::size_t half = large.size() / 2;
  Buffer got = server_sends({large.begin(), large.begin() + static_cast<std::ptrdiff_t>(half)});
  EXPECT_EQ(got.size(), half);
  EXPECT_TRUE(commit().empty());
  append(got, server_sends({large.begin() + static_cast<std::ptrdiff_t>(half), large.end()}));
  Buffer expected = large;
  append(expected, puback(1));
  EXPECT_EQ(got, expected);
}

TEST_F(ProxySessionTest, ARetainedPublishOfTheDeviceIsAnEvent) {
  connect();
  mqtt::Publish state = publish_of("door", 1, "open");
  state.retain = true;
  EXPECT_EQ(device_sends(packet(state)), packet(state));
  server_sends(puback(1));
  EXPECT_EQ(events(), std::vector<std::string>{"door=open"});
}

TEST_F(ProxySessionTest, SaysWhatAnotherProtocolIs) {
  const auto fault = [this](std::string_view bytes) {
    ProxySession other({}, now);
    other.from_device(now, as_bytes(bytes));
    EXPECT_TRUE(other.take_for_server().empty());
    return other.take_fault();
  };
  EXPECT_EQ(fault("\x16\x03\x01"), "speaks TLS, and this port takes MQTT without encryption");
  EXPECT_EQ(fault("GET / HTTP/1.1\r\n"), "speaks HTTP or a websocket, and this port takes MQTT over TCP");
  EXPECT_EQ(fault("\x30\x02"), "does not begin with a CONNECT packet of MQTT 3.1, 3.1.1 or 5");
}

TEST_F(ProxySessionTest, AMalformedPublishEndsTheConnection) {
  connect();
  EXPECT_TRUE(device_sends({std::byte{0x32}, std::byte{2}, std::byte{0}, std::byte{9}}).empty());
  EXPECT_EQ(session.take_fault(), "sent a malformed PUBLISH");
}

TEST_F(ProxySessionTest, NoAcknowledgementOvertakesAnEventsEvenWithTheSameId) {
  connect();
  for (const char* topic : {"door", "light"}) {
    device_sends(packet(publish_of(topic, 1, "x")));
    EXPECT_TRUE(server_sends(puback(1)).empty());
  }
  events();
  EXPECT_EQ(commit().size(), 2 * puback(1).size());
}

TEST_F(ProxySessionTest, AnOldClientsQosZeroGetsAVerdictThatItDoesNotSee) {
  hello.level = 4;
  connect();
  EXPECT_EQ(device_sends(packet(publish_of("door", 0, "x"), Version::v311)), packet(publish_of("door", 65535, "x")));
  EXPECT_TRUE(device_sends(packet(publish_of("light", 65535, "y"), Version::v311)).empty()) << "its id is in use";
  EXPECT_TRUE(server_sends(puback(65535, 0x87)).empty());
  EXPECT_EQ(session.take_for_server(), packet(publish_of("light", 65535, "y")));
  EXPECT_EQ(denied, "door");
  EXPECT_TRUE(events().empty());
}

TEST_F(ProxySessionTest, KeepsToTheServersReceiveMaximum) {
  accepted.properties.receive_maximum = 1;
  connect();
  device_sends(packet(publish_of("door", 0, "a")));
  EXPECT_TRUE(device_sends(packet(publish_of("door", 1, "b"))).empty());
  server_sends(puback(65535));
  EXPECT_EQ(session.take_for_server(), packet(publish_of("door", 1, "b")));
}

TEST_F(ProxySessionTest, TranslatesALargeDeliveryInParts) {
  hello.level = 4;
  connect();
  const std::string large(2 << 20, 'x');
  mqtt::Publish delivery = publish_of("camera", 7, large);
  mqtt::add_user_property(delivery.properties, "a", std::string(3000, 'b'));
  EXPECT_EQ(server_sends(packet(delivery), 1000), packet(delivery, Version::v311));
}

TEST_F(ProxySessionTest, ASilentDevicesWillIsPublishedOnceAndStored) {
  hello.will = mqtt::Will{"door", as_bytes("gone"), Qos::at_least_once, false, {}};
  connect();
  EXPECT_EQ(after_deadline(), packet(mqtt::Pingreq{}));
  EXPECT_TRUE(server_sends(packet(mqtt::Pingresp{})).empty());
  EXPECT_EQ(after_deadline(), packet(publish_of("door", 65535, "gone")));
  EXPECT_EQ(now, Instant{} + seconds(90));
  server_sends(puback(65535));
  EXPECT_EQ(mqtt::beginning(session.take_for_server()).type, mqtt::Type::disconnect);
  EXPECT_EQ(events(), std::vector<std::string>{"door=gone"});
}

TEST_F(ProxySessionTest, ALostServerCausesNoWill) {
  hello.will = mqtt::Will{"door", as_bytes("gone"), Qos::at_least_once, false, {}};
  connect();
  session.server_closed();
  session.advance(now);
  EXPECT_EQ(session.phase(), ProxySession::Phase::closed);
  EXPECT_TRUE(events().empty());
}

}  // namespace
}  // namespace edgelog::agent
