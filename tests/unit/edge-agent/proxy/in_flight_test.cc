#include "edge-agent/proxy/in_flight.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace edgelog::agent {
namespace {

using mqtt::Qos;

constexpr std::uint8_t not_authorized = 0x87;

// A client, the server behind it, and an agent that stores when it is told to.
struct InFlightTest : ::testing::Test {
  bool publish(std::uint16_t id, std::string_view payload, bool duplicate = false, Qos qos = Qos::at_least_once) {
    mqtt::Publish packet;
    packet.id = id;
    packet.qos = qos;
    packet.duplicate = duplicate;
    packet.payload = as_bytes(payload);
    return in_flight.publish(packet, {"door", Buffer(packet.payload.begin(), packet.payload.end())}, to_client);
  }
  void server_answers(std::uint16_t id, std::uint8_t reason = 0) {
    in_flight.answered(id, reason, as_bytes("ack " + std::to_string(id) + ";"), to_client);
  }
  std::vector<std::string> store(std::uint64_t round) {
    std::vector<std::string> stored;
    for (; in_flight.next() != nullptr; in_flight.taken(round)) stored.emplace_back(as_text(in_flight.next()->payload));
    return stored;
  }
  // The client publishes, and is told that the event is stored.
  void acknowledge(std::uint16_t id, std::uint64_t round) {
    EXPECT_TRUE(publish(id, "open"));
    server_answers(id);
    store(round);
    in_flight.durable(round, to_client);
  }
  void reconnect(bool session_kept) {
    in_flight.disconnected();
    in_flight.connected(session_kept);
  }
  std::string client_got() {
    std::string text(as_text(to_client));
    to_client.clear();
    return text;
  }

  InFlight in_flight;
  Buffer to_client;
};

TEST_F(InFlightTest, AnAcknowledgementWaitsUntilTheEventIsDurable) {
  EXPECT_TRUE(publish(1, "open"));
  EXPECT_EQ(in_flight.next(), nullptr) << "the server has not taken it";
  server_answers(1);
  EXPECT_EQ(store(7), std::vector<std::string>{"open"});
  in_flight.durable(6, to_client);
  EXPECT_EQ(client_got(), "");
  in_flight.durable(7, to_client);
  EXPECT_EQ(client_got(), "ack 1;");
  EXPECT_TRUE(in_flight.empty());
  EXPECT_EQ(in_flight.bytes(), 0U);
}

TEST_F(InFlightTest, WhatTheServerRefusesIsNoEvent) {
  publish(1, "open");
  publish(2, "shut");
  server_answers(1, not_authorized);
  EXPECT_EQ(client_got(), "ack 1;");
  server_answers(2);
  EXPECT_EQ(store(1), std::vector<std::string>{"shut"});
}

TEST_F(InFlightTest, OnlyAcceptedEventsWithQosZeroAreShed) {
  publish(1, "kept");
  publish(9, "shed", false, Qos::at_most_once);
  server_answers(1);
  EXPECT_FALSE(in_flight.shed(false));
  server_answers(9);
  EXPECT_EQ(as_text(in_flight.shed(false).value().payload), "shed");
  EXPECT_EQ(store(1), std::vector<std::string>{"kept"});
}

TEST_F(InFlightTest, EventsAreStoredInTheClientsOrder) {
  publish(1, "a");
  publish(0, "b", false, Qos::at_most_once);
  publish(2, "c");
  server_answers(2);
  EXPECT_EQ(store(1), std::vector<std::string>{});
  server_answers(1);
  EXPECT_EQ(store(1), (std::vector<std::string>{"a", "b", "c"}));
}

TEST_F(InFlightTest, AResendOnTheSameConnectionIsNotPassedOn) {
  publish(1, "open");
  EXPECT_FALSE(publish(1, "open", true));
  server_answers(1);
  EXPECT_FALSE(publish(1, "open", true));
  EXPECT_EQ(store(1).size(), 1U);
  EXPECT_FALSE(publish(1, "open", true));
  in_flight.durable(1, to_client);
  EXPECT_EQ(client_got(), "ack 1;");
}

TEST_F(InFlightTest, AResendAfterANewConnectionMakesNoSecondEvent) {
  publish(1, "stored");
  publish(2, "taken");
  publish(3, "answered");
  publish(4, "on its way");
  for (std::uint16_t id = 1; id <= 3; ++id) server_answers(id);

  in_flight.taken(1);
  in_flight.taken(2);
  in_flight.disconnected();
  in_flight.durable(1, to_client);
  EXPECT_EQ(client_got(), "") << "nobody is there";
  EXPECT_FALSE(publish(1, "stored", true));
  EXPECT_EQ(client_got(), "ack 1;");
  EXPECT_FALSE(publish(2, "taken", true));
  EXPECT_FALSE(publish(3, "answered", true));
  EXPECT_TRUE(publish(4, "on its way", true)) << "the server may not have it";
  server_answers(4);
  EXPECT_EQ(store(3), (std::vector<std::string>{"answered", "on its way"}));
  in_flight.durable(3, to_client);
  EXPECT_EQ(client_got(), "ack 2;ack 3;ack 4;");
}

TEST_F(InFlightTest, AnotherMessageWithTheSamePacketIdIsANewEvent) {
  publish(1, "open");
  server_answers(1);
  store(1);
  in_flight.disconnected();
  EXPECT_TRUE(publish(1, "open")) << "no resend: it happened again";
  EXPECT_TRUE(publish(2, "shut", true)) << "the first sending never arrived";
  server_answers(1);
  server_answers(2);
  in_flight.durable(1, to_client);
  EXPECT_EQ(client_got(), "") << "the client does not wait for the old one any more";
  EXPECT_EQ(store(2), (std::vector<std::string>{"open", "shut"}));
  in_flight.durable(2, to_client);
  EXPECT_EQ(client_got(), "ack 1;ack 2;");
}

// Its packet id may be in use for another message that is equal: storing twice is better than losing that.
TEST_F(InFlightTest, AMessageThatDiffersInOneByteOrOnlyInItsLengthIsNoResend) {
  for (std::size_t size = 0; size <= 20; ++size) {
    EXPECT_TRUE(publish(1, std::string(size, '\0'), true)) << size;
    for (std::size_t at = 0; at < size; ++at) {
      std::string payload(size, '\0');
      payload[at] = '\x80';
      EXPECT_TRUE(publish(1, payload, true)) << size << ' ' << at;
      EXPECT_FALSE(publish(1, payload, true));
    }
  }
}

TEST_F(InFlightTest, AResendOfWhatWasAcknowledgedIsStoredAgain) {
  for (std::uint64_t round = 1; round <= 100; ++round) acknowledge(1, round);
  reconnect(true);
  EXPECT_TRUE(publish(1, "open", true));
}

TEST_F(InFlightTest, AClientThatCountsItsPacketIdsUpMayLoseAnAcknowledgement) {
  for (std::uint16_t id = 1; id <= 40; ++id) acknowledge(id, id);
  client_got();
  reconnect(true);
  EXPECT_FALSE(publish(40, "open", true));
  EXPECT_EQ(client_got(), std::string("\x40\x02\x00\x28", 4));
  EXPECT_TRUE(publish(39, "shut", true)) << "another message";
  reconnect(true);
  EXPECT_FALSE(publish(40, "open", true)) << "the second acknowledgement was lost, too";
  reconnect(true);
  reconnect(true);
  EXPECT_TRUE(publish(40, "open", true)) << "it would have come on the connection before";
}

TEST_F(InFlightTest, AClientThatUsesAPacketIdAgainAtOnceIsNotTakenForOneThatCounts) {
  for (std::uint16_t id = 1; id <= 40; ++id) acknowledge(id, id);
  acknowledge(40, 41);
  reconnect(true);
  EXPECT_TRUE(publish(40, "open", true));
  EXPECT_FALSE(in_flight.idle());
}

TEST_F(InFlightTest, WithQosTwoAResendIsKnownUntilTheClientReleasesIt) {
  publish(1, "open", false, Qos::exactly_once);
  server_answers(1);
  store(1);
  in_flight.durable(1, to_client);
  EXPECT_EQ(client_got(), "ack 1;");
  in_flight.disconnected();
  EXPECT_FALSE(publish(1, "open", true, Qos::exactly_once));
  EXPECT_EQ(client_got(), "ack 1;");
  in_flight.released(1);
  EXPECT_TRUE(in_flight.empty());
  EXPECT_TRUE(publish(1, "open", true, Qos::exactly_once));
}

TEST_F(InFlightTest, WithoutASessionAResendIsKnownOnTheNextConnectionOnly) {
  publish(1, "open");
  server_answers(1);
  reconnect(false);
  EXPECT_FALSE(publish(1, "open", true));
  reconnect(false);
  store(1);
  in_flight.durable(1, to_client);
  reconnect(true);
  reconnect(false);
  EXPECT_TRUE(publish(1, "open", true)) << "an equal message of a client that has restarted";
}

TEST_F(InFlightTest, WithoutASessionTheServerGetsAResendWithQosTwo) {
  publish(1, "open", false, Qos::exactly_once);
  server_answers(1);
  in_flight.disconnected();
  in_flight.connected(false);
  EXPECT_TRUE(publish(1, "open", true, Qos::exactly_once)) << "it had not passed the message on yet";
}

TEST_F(InFlightTest, WhatAClientSentWithoutAskingForAnAcknowledgementIsStoredAfterItLeft) {
  publish(0, "bye", false, Qos::at_most_once);
  in_flight.disconnected();
  EXPECT_FALSE(in_flight.idle());
  EXPECT_EQ(store(1), std::vector<std::string>{"bye"});
  in_flight.durable(1, to_client);
  EXPECT_TRUE(in_flight.empty());
  EXPECT_EQ(client_got(), "");
}

}  // namespace
}  // namespace edgelog::agent
