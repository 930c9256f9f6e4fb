#include "common/mqtt/codec.h"

#include <gtest/gtest.h>

#include <string>

#include "common/mqtt/packets.h"
#include "tests/support/hex.h"

namespace edgelog::mqtt {
namespace {

using testing::from_hex;

template <class P>
Buffer encoded(const P& packet, Version version) {
  Buffer out;
  encode(packet, version, out);
  return out;
}

// The bytes must be one whole packet of that kind, and give the same bytes when encoded again.
template <class P>
P decoded(const Buffer& bytes, Version version) {
  const Cut cut = cut_packet(bytes, packet_bytes_limit);
  EXPECT_EQ(cut.result, Cut::Result::packet);
  EXPECT_EQ(cut.bytes, bytes.size());
  P packet;
  EXPECT_TRUE(decode(cut.frame, version, packet));
  EXPECT_EQ(encoded(packet, version), bytes);
  return packet;
}

template <class P>
bool decodes(const std::string& hex, Version version) {
  const Buffer bytes = from_hex(hex);
  const Cut cut = cut_packet(bytes, packet_bytes_limit);
  P packet;
  return cut.result == Cut::Result::packet && decode(cut.frame, version, packet);
}

TEST(MqttCodec, ReadsAConnectOfMqtt311) {
  // "MQTT" 4, user and password, a will with QoS 1, keep-alive 60, client "d1"
  const Buffer bytes = from_hex("10 1d 0004 4d515454 04 ce 003c 0002 6431 0001 77 0003 627965 0001 75 0002 7077");
  const auto connect = decoded<Connect>(bytes, Version::v311);
  EXPECT_EQ(connect.version(), Version::v311);
  EXPECT_EQ(connect.client_id, "d1");
  EXPECT_EQ(connect.keep_alive_s, 60);
  EXPECT_TRUE(connect.clean_start);
  ASSERT_TRUE(connect.will);
  EXPECT_EQ(connect.will->topic, "w");
  EXPECT_EQ(as_text(connect.will->payload), "bye");
  EXPECT_EQ(connect.will->qos, Qos::at_least_once);
  EXPECT_EQ(connect.user, "u");
  EXPECT_EQ(as_text(*connect.password), "pw");
}

TEST(MqttCodec, WritesAndReadsEveryPacketOfMqtt5) {
  Connect connect;
  connect.clean_start = false;
  connect.client_id = "agent";
  connect.properties.session_expiry_s = 86400;
  connect.properties.receive_maximum = 1000;
  add_user_property(connect.properties, "site", "north");
  EXPECT_EQ(decoded<Connect>(encoded(connect, Version::v5), Version::v5).properties, connect.properties);

  Connack connack;
  connack.session_present = true;
  connack.properties.maximum_packet_size = 1 << 20;
  connack.properties.assigned_client_id = "auto-1";
  const Buffer connack_bytes = encoded(connack, Version::v5);
  EXPECT_EQ(decoded<Connack>(connack_bytes, Version::v5).properties, connack.properties);

  Publish publish;
  publish.qos = Qos::exactly_once;
  publish.retain = publish.duplicate = true;
  publish.topic = "zigbee2mqtt/door";
  publish.id = 7;
  publish.properties.topic_alias = 3;
  publish.payload = as_bytes("{}");
  const Buffer publish_bytes = encoded(publish, Version::v5);
  const auto published = decoded<Publish>(publish_bytes, Version::v5);
  EXPECT_EQ(published.topic, publish.topic);
  EXPECT_EQ(published.properties.topic_alias, 3);
  EXPECT_EQ(as_text(published.payload), "{}");
  EXPECT_TRUE(published.retain && published.duplicate);

  Subscribe subscribe;
  subscribe.id = 1;
  subscribe.subscriptions = {{"zigbee2mqtt/#", 1}, {"tele/+/SENSOR", 0x21}};
  const Buffer subscribe_bytes = encoded(subscribe, Version::v5);
  EXPECT_EQ(decoded<Subscribe>(subscribe_bytes, Version::v5).subscriptions[1].filter, "tele/+/SENSOR");
  decoded<Suback>(from_hex("90 05 0001 00 01 87"), Version::v5);
  decoded<Pubrel>(from_hex("62 02 0007"), Version::v5);
  decoded<Pubcomp>(from_hex("70 03 0007 92"), Version::v5);
  decoded<Pingreq>(from_hex("c0 00"), Version::v5);
  decoded<Pingresp>(from_hex("d0 00"), Version::v5);
  EXPECT_EQ(decoded<Disconnect>(from_hex("e0 01 8e"), Version::v5).reason, 0x8e);
}

TEST(MqttCodec, AnAckWithoutAReasonMeansSuccess) {
  const Buffer puback = from_hex("40 02 002a");
  EXPECT_EQ(decoded<Puback>(puback, Version::v5).id, 42);
  EXPECT_EQ(decoded<Puback>(puback, Version::v5).reason, 0);
  EXPECT_EQ(decoded<Pubrec>(from_hex("50 03 002a 87"), Version::v5).reason, 0x87);
  EXPECT_FALSE(decodes<Puback>("40 03 002a 87", Version::v311)) << "3.1.1 has no reason";
}

TEST(MqttCodec, KeepsPropertiesWithoutAFieldAsTheyCame) {
  // PUBLISH "t", QoS 0, payload format 1, alias 9, user property a=b, payload "x"
  const Buffer bytes = from_hex("30 11 0001 74 0c 01 01 23 0009 26 0001 61 0001 62 78");
  const Cut cut = cut_packet(bytes, 100);
  Publish publish;
  ASSERT_TRUE(decode(cut.frame, Version::v5, publish));
  EXPECT_EQ(publish.properties.topic_alias, 9);
  EXPECT_EQ(publish.properties.others, from_hex("01 01 26 0001 61 0001 62"));
  EXPECT_EQ(as_text(publish.payload), "x");
}

TEST(MqttCodec, RefusesWhatTheStandardForbids) {
  EXPECT_FALSE(decodes<Publish>("36 05 0001 74 0001", Version::v311)) << "QoS 3";
  EXPECT_FALSE(decodes<Publish>("32 05 0001 74 0000", Version::v311)) << "packet id 0";
  EXPECT_FALSE(decodes<Publish>("30 03 0009 74", Version::v311)) << "a topic longer than the packet";
  EXPECT_FALSE(decodes<Publish>("30 0a 0001 74 06 23 0001 23 0002", Version::v5)) << "an alias twice";
  EXPECT_FALSE(decodes<Publish>("30 05 0001 74 01 7f", Version::v5)) << "an unknown property";
  EXPECT_FALSE(decodes<Pubrel>("60 02 0007", Version::v311)) << "wrong flags";
  EXPECT_FALSE(decodes<Subscribe>("82 02 0001", Version::v311)) << "no subscription";
  EXPECT_FALSE(decodes<Connect>("10 0c 0004 4d515454 06 02 003c 0000", Version::v311)) << "protocol level 6";
  EXPECT_FALSE(decodes<Connect>("10 0c 0004 4d515454 04 03 003c 0000", Version::v311)) << "a reserved flag";
  EXPECT_FALSE(decodes<Connect>("10 0c 0004 4d515454 04 0a 003c 0000", Version::v311)) << "QoS of a will, no will";
  EXPECT_TRUE(decodes<Connect>("10 0c 0004 4d515454 04 02 003c 0000", Version::v311));
}

TEST(MqttFrame, CutsPacketsOffAStreamAsTheyArrive) {
  Publish publish;
  publish.topic = "t";
  const std::string payload(300, 'x');
  publish.payload = as_bytes(payload);
  Buffer stream = encoded(publish, Version::v311);
  const std::size_t size = stream.size();
  append(stream, from_hex("c0 00"));
  for (std::size_t have = 0; have < size; ++have) {
    const Cut cut = cut_packet(Bytes(stream).first(have), 1000);
    EXPECT_EQ(cut.result, Cut::Result::incomplete);
    EXPECT_GT(cut.bytes, have);
    EXPECT_EQ(cut.bytes, have > 2 ? size : have < 2 ? 2 : 3);
  }
  EXPECT_EQ(cut_packet(stream, size).bytes, size);
  EXPECT_EQ(cut_packet(Bytes(stream).subspan(size), 1000).frame.type, Type::pingreq);
}

TEST(MqttFrame, RefusesATooLargePacketBeforeItsBodyArrives) {
  const Cut cut = cut_packet(from_hex("30 ff ff 03"), 1000);
  EXPECT_EQ(cut.result, Cut::Result::too_large);
  EXPECT_EQ(cut.bytes, 65535U + 4);
  EXPECT_EQ(cut_packet(from_hex("30 ff ff ff ff 01"), packet_bytes_limit).result, Cut::Result::malformed);
  EXPECT_EQ(cut_packet(from_hex("00 00"), 1000).result, Cut::Result::malformed);
}

}  // namespace
}  // namespace edgelog::mqtt
