#include "common/mqtt/server_limits.h"

#include <gtest/gtest.h>

#include "common/mqtt/packets.h"
#include "common/mqtt/subscriptions.h"

namespace edgelog::mqtt {
namespace {

TEST(ServerLimitsTest, APublishFitsExactlyIfItsEncodingDoes) {
  for (const std::size_t bytes : {0u, 100u, 120u, 16'370u, 20'000u}) {
    const Buffer payload(bytes);
    Publish packet;
    packet.qos = Qos::at_least_once;
    packet.topic = "a/b";
    packet.payload = payload;
    add_user_property(packet.properties, "p", "12");
    Buffer encoded;
    encode(packet, Version::v5, encoded);
    ServerLimits limits;
    limits.packet_bytes_max = encoded.size();
    EXPECT_TRUE(limits.fits(packet.topic, packet.properties.others.size(), bytes));
    --limits.packet_bytes_max;
    EXPECT_FALSE(limits.fits(packet.topic, packet.properties.others.size(), bytes));
  }
}

TEST(ServerLimitsTest, FiltersThatTheServerLacksAreRefusedWithoutAsking) {
  Properties connack;
  connack.wildcards_available = connack.shared_subscriptions_available = 0;
  connack.maximum_packet_size = 20;
  Subscriptions subscriptions;
  for (const char* filter : {"$share/g/a", "a/#", "one", "two", "zed"}) subscriptions.add(filter);
  const auto packets = subscriptions.ask(subscriptions.filters(), ServerLimits::from(connack));
  EXPECT_EQ(packets, (std::vector<std::vector<std::string>>{{"one", "two"}, {"zed"}}));
  for (const char* filter : {"one", "two", "zed"}) subscriptions.answered(filter, 1);
  EXPECT_EQ(subscriptions.news().value().sentence,
            "2 of 5 refused, such as $share/g/a (reason 0x9e: the server has no shared subscriptions)");
}

TEST(ServerLimitsTest, AShorterSessionIsTold) {
  Properties connack;
  connack.session_expiry_s = 300;
  EXPECT_EQ(ServerLimits::from(connack).shortfall(seconds(300)), "");
  EXPECT_EQ(ServerLimits::from(connack).shortfall(seconds(3600)),
            "the server keeps a session for only 300 s, so a longer absence loses messages");
}

}  // namespace
}  // namespace edgelog::mqtt
