#include "edge-agent/proxy/stand_in.h"

#include <gtest/gtest.h>

#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

// Packets are written in hexadecimal, as the standards have them.
struct StandInTest : ::testing::Test {
  std::string connect(std::uint8_t level, std::string_view id = "a") {
    hello.protocol = level == 3 ? "MQIsdp" : "MQTT";
    hello.level = level;
    hello.client_id = id;
    stand_in.emplace(sessions, ++connection, hello, "z", Instant{});
    return answers();
  }
  std::string answers() { return text::hex(as_text(stand_in->take_answers())); }
  std::string ask(std::string digits) {
    std::erase(digits, ' ');
    stand_in->receive(Instant{}, as_bytes(*text::from_hex(digits)));
    return answers();
  }

  DeviceSessions sessions;
  mqtt::Connect hello;
  std::uint64_t connection = 0;
  std::optional<StandIn> stand_in;
};

TEST_F(StandInTest, EachVersionGetsItsOwnConnack) {
  hello.clean_start = false;
  EXPECT_EQ(connect(4), "20020000");
  EXPECT_EQ(connect(4), "20020100");
  EXPECT_EQ(connect(3), "20020000") << "MQTT 3.1 has no flag for the session";
  EXPECT_EQ(connect(5, ""), "200e00000b1200017a22001029002a00") << "with the assigned id z";
}

TEST_F(StandInTest, SomeConnectsAreRefusedBeforeTheLogin) {
  hello.level = 4;
  EXPECT_FALSE(StandIn::objection_to(hello));
  hello.clean_start = false;
  EXPECT_TRUE(StandIn::objection_to(hello));
  hello.client_id = "a";
  hello.will.emplace().topic = "a/#";
  EXPECT_TRUE(StandIn::objection_to(hello));
}

TEST_F(StandInTest, AnAuthenticationMethodIsRefused) {
  hello.level = 5;
  mqtt::add_user_property(hello.properties, "name", "\x15");
  EXPECT_FALSE(StandIn::objection_to(hello));
  append(hello.properties.others, as_bytes(std::string_view("\x15\0\1x", 4)));
  EXPECT_EQ(StandIn::objection_to(hello).value().reason, 0x8c);
}

TEST_F(StandInTest, AnswersEachQosAndAPubrelThatItDoesNotKnow) {
  connect(4);
  EXPECT_EQ(ask("3003 000174  3205 000174 0001  3405 000174 0002  6202 0002  6202 0009  c000"),
            "40020001500200027002000270020009d000");
  EXPECT_FALSE(stand_in->take_objection());
}

TEST_F(StandInTest, ALargePublishIsAnsweredOnlyAtItsEnd) {
  connect(4);
  EXPECT_EQ(ask("3208 000174 0001 ff"), "");
  EXPECT_EQ(ask("ff"), "");
  EXPECT_EQ(ask("ff c000"), "40020001d000");
}

TEST_F(StandInTest, GrantsEachValidFilterAndRefusesTheOthers) {
  connect(4);
  EXPECT_EQ(ask("820f 0001 000123 02 00026123 00 000161 03"), "90050001028080");
  connect(3);
  EXPECT_EQ(ask("8a06 0001 000123 01"), "9003000101") << "with DUP";
  connect(5);
  EXPECT_EQ(ask("820c 0001 00 000161 2d 00026123 00  a209 0002 00 000161 000162"), "9005000100018fb0050002000011");
}

TEST_F(StandInTest, ObjectsToWhatNoClientMaySend) {
  for (const char* packet : {"3003 0000 00", "3006 0000 03230001", "3007 000174 03230011", "8003 0001 00", "2002 0000",
                             "5002 0001", "f000", "1000 1000"}) {
    connect(5);
    ask(packet);
    EXPECT_TRUE(stand_in->take_objection()) << packet;
  }
  EXPECT_EQ(ask("3007 000174 03230001  3208 0000 0001 03230001"), "40020001");
  EXPECT_FALSE(stand_in->take_objection());
}

TEST_F(StandInTest, DeliveriesKeepToTheClientsLimits) {
  hello.properties.receive_maximum = 1;
  hello.properties.maximum_packet_size = 20;
  connect(5);
  EXPECT_FALSE(stand_in->has_room("t", as_bytes("0123456789abcdef")));
  EXPECT_EQ(stand_in->deliver("t", as_bytes("x"), true), 1);
  EXPECT_EQ(answers(), "320700017400010078");
  EXPECT_FALSE(stand_in->has_room("t", {}));
  ask("4002 0007  4003 0001 80  4002 0001");
  const auto receipts = stand_in->take_receipts();
  ASSERT_EQ(receipts.size(), 1U);
  EXPECT_TRUE(receipts[0].refused);
  EXPECT_TRUE(stand_in->has_room("t", {}));
}

}  // namespace
}  // namespace edgelog::agent
