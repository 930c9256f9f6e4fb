#include "common/mqtt/session.h"

#include <gtest/gtest.h>

#include <optional>

namespace edgelog::mqtt {
namespace {

// The server's side, packet by packet.
struct Server {
  Server() {
    SessionOptions options;
    options.client_id = "edge-1-site";
    options.filters = {{"events/#"}, {"$SYS/x", Qos::at_most_once, true, true}};
    options.former_filters = {"old/#"};
    options.payload_bytes_max = 100;
    SessionHandlers handlers;
    handlers.send = [this](Bytes packets) { append(sent, packets); };
    handlers.message = [this](const Publish& delivery, std::size_t bytes) {
      sizes.push_back(bytes);
      if (taking) messages.emplace_back(as_text(delivery.payload));
      return taking;
    };
    handlers.subscribed = [this](bool was_kept) { kept = was_kept; };
    handlers.refused = [this](const Refusals& news) { refused = news.sentence; };
    session.emplace(options, handlers);
  }
  // The next packet that the session sent, which has to be a P.
  template <class P>
  P next() {
    P packet;
    const Cut cut = cut_packet(Bytes(sent).subspan(read), packet_bytes_limit);
    EXPECT_TRUE(cut.result == Cut::Result::packet && decode(cut.frame, version, packet));
    read += cut.bytes;
    return packet;
  }
  bool sent_nothing() const { return read == sent.size(); }
  template <class P>
  void say(const P& packet) {
    encode(packet, version, unread);
    hear();
  }
  void hear() {
    const std::size_t used = session->received(now, unread);
    unread.erase(unread.begin(), unread.begin() + static_cast<std::ptrdiff_t>(used));
  }
  void publish(std::uint16_t id, std::string_view payload, bool duplicate = false) {
    Publish packet;
    packet.qos = Qos::at_least_once;
    packet.id = id;
    packet.topic = "events/doors/d";
    packet.payload = as_bytes(payload);
    packet.duplicate = duplicate;
    say(packet);
  }
  void accept(bool session_kept) {
    session->opened(now);
    next<Connect>();
    Connack connack;
    connack.session_present = session_kept;
    say(connack);
    answer_subscribe({1, 0});
    if (session_kept) {
      EXPECT_EQ(next<Unsubscribe>().filters.at(0), "old/#");
    }
  }
  void answer_subscribe(std::vector<std::uint8_t> reasons) {
    const auto subscribe = next<Subscribe>();
    Suback suback;
    suback.id = subscribe.id;
    suback.reasons = std::as_bytes(std::span(reasons));
    say(suback);
  }

  Version version = Version::v5;
  Instant now = Instant{} + seconds(100);
  Buffer sent, unread;
  std::size_t read = 0;
  bool taking = true;
  std::vector<std::string> messages;
  std::vector<std::size_t> sizes;
  std::optional<bool> kept;
  std::string refused = "not told";
  std::optional<Session> session;
};

TEST(Session, AsksTheServerToKeepItsSessionForADay) {
  Server server;
  server.session->opened(server.now);
  const auto connect = server.next<Connect>();
  EXPECT_FALSE(connect.clean_start);
  EXPECT_EQ(connect.client_id, "edge-1-site");
  EXPECT_EQ(connect.properties.session_expiry_s, 86'400u);
}

TEST(Session, TellsSnapshotsFromNewRetainedMessagesByASecondSubscribe) {
  Server server;
  server.accept(false);
  server.session->subscribe({.text = "states/#", .retained = true, .identified = true, .follows_retained = true});
  // Grants the next SUBSCRIBE, and returns whether a retained message under it counts as a snapshot.
  const auto grant = [&](std::uint8_t options) {
    const auto subscribe = server.next<Subscribe>();
    const auto [filter, asked] = subscribe.subscriptions.at(0);
    EXPECT_EQ(asked, options) << filter;
    Publish message;
    message.retain = true;
    add_subscription_id(message.properties, only_subscription_id(subscribe.properties));
    const std::byte granted[] = {std::byte{1}};
    Suback suback;
    suback.id = subscribe.id;
    suback.reasons = granted;
    server.say(suback);
    return server.session->is_snapshot(message);
  };
  EXPECT_TRUE(grant(0x09));   // QoS 1, Retain As Published
  EXPECT_FALSE(grant(0x29));  // and no retained messages
  EXPECT_TRUE(server.sent_nothing());
  Publish without_identifier;
  without_identifier.retain = true;
  EXPECT_TRUE(server.session->is_snapshot(without_identifier));
  Publish of_two_filters = without_identifier;
  for (const std::uint32_t id : {2U, 4U}) add_subscription_id(of_two_filters.properties, id);
  EXPECT_FALSE(server.session->is_snapshot(of_two_filters));
}

TEST(Session, AcknowledgesInOrderAndOnlyWhatItIsToldTo) {
  Server server;
  server.accept(true);
  EXPECT_EQ(server.kept, true);
  for (std::uint16_t id = 7; id <= 9; ++id) server.publish(id, "x");
  EXPECT_TRUE(server.sent_nothing());
  server.session->acknowledge_through(2);
  EXPECT_EQ(server.next<Puback>().id, 7);
  EXPECT_EQ(server.next<Puback>().id, 8);
  EXPECT_TRUE(server.sent_nothing());
  EXPECT_EQ(server.session->unacknowledged(), 1u);
}

TEST(Session, OffersAMessageAgainThatWasNotTaken) {
  Server server;
  server.accept(false);
  server.taking = false;
  server.publish(7, "a");
  server.publish(8, "b");
  EXPECT_EQ(server.session->last_message(), 0u);
  server.taking = true;
  server.hear();
  EXPECT_EQ(server.messages, (std::vector<std::string>{"a", "b"}));
}

// The acknowledgement was never sent: the packet with this id can be no other message.
TEST(Session, AMessageThatComesAgainAfterABrokenConnectionIsTakenOnce) {
  Server server;
  server.accept(false);
  server.publish(7, "a");
  server.session->closed();
  server.accept(true);
  server.publish(7, "a", true);
  server.publish(8, "b", true);
  EXPECT_EQ(server.messages, (std::vector<std::string>{"a", "b"}));
  server.session->acknowledge_through(server.session->last_message());
  EXPECT_EQ(server.next<Puback>().id, 7);
  EXPECT_EQ(server.next<Puback>().id, 8);
}

TEST(Session, AnAcknowledgementThatTheServerDidNotReadMakesNoSecondEvent) {
  Server server;
  server.accept(false);
  server.publish(7, "a");
  server.publish(8, "b");
  server.session->acknowledge_through(server.session->last_message());
  server.session->closed();
  server.next<Puback>();
  server.next<Puback>();
  server.accept(true);
  server.publish(7, "a", true);
  server.publish(8, "c", true);
  EXPECT_EQ(server.messages, (std::vector<std::string>{"a", "b", "c"})) << "8 is another message";
  server.session->acknowledge_through(server.session->last_message());
  EXPECT_EQ(server.next<Puback>().id, 7);
}

TEST(Session, AnEqualMessageIsNewWhenItsIdHasComeRound) {
  Server server;
  server.accept(false);
  server.publish(1, "a");
  server.session->acknowledge_through(server.session->last_message());
  server.session->closed();
  server.next<Puback>();
  server.accept(true);
  for (int id = 2; id <= 65'535; ++id) server.publish(static_cast<std::uint16_t>(id), "a", true);
  server.publish(1, "a", true);
  EXPECT_EQ(server.messages.size(), 65'536U);
}

TEST(Session, AServerThatForgotTheSessionSendsNewMessagesUnderOldIds) {
  Server server;
  server.accept(false);
  server.publish(7, "a");
  server.session->closed();
  server.accept(false);
  server.publish(7, "b", true);
  EXPECT_EQ(server.messages, (std::vector<std::string>{"a", "b"}));
}

TEST(Session, SpeaksMqtt311WhereTheServerRefuses5) {
  Server server;
  server.session->opened(server.now);
  server.next<Connect>();
  Connack refusal;
  refusal.reason = 1;
  server.version = Version::v311;  // which servers of that version answer in
  server.say(refusal);
  EXPECT_EQ(server.session->end().kind, SessionEnd::Kind::other_terms);
  server.unread.clear();
  server.accept(false);
  server.publish(7, "a");
  EXPECT_EQ(server.messages.size(), 1u);
}

TEST(Session, SpeaksMqtt311WhereTheServerHangsUpOn5) {
  Server server;
  server.session->opened(server.now);
  server.next<Connect>();
  server.session->closed();
  server.version = Version::v311;
  server.accept(false);
  EXPECT_TRUE(server.session->ready());
}

TEST(Session, HandsOutTheBeginningOfAMessageThatIsTooLarge) {
  Server server;
  server.accept(false);
  server.publish(7, std::string(1 << 20, 'x'));
  server.publish(8, "b");
  ASSERT_EQ(server.messages.size(), 2u);
  EXPECT_GT(server.messages[0].size(), 100u);
  EXPECT_LT(server.messages[0].size(), 1u << 20);
  EXPECT_EQ(server.sizes[0], 1u << 20);
  EXPECT_EQ(server.messages[1], "b");
  EXPECT_EQ(server.session->unacknowledged(), 2u);
}

TEST(Session, ASubscriptionThatIsRefusedIsNamedAndAskedForAgain) {
  Server server;
  server.session->opened(server.now);
  server.next<Connect>();
  server.say(Connack{});
  server.answer_subscribe({0x87, 0x87});
  EXPECT_EQ(server.refused,
            "1 of 2 refused, such as events/# (reason 0x87: not authorised; check the server's access list)");
  server.now = server.now + seconds(30);
  server.session->tick(server.now);
  server.answer_subscribe({1});
  EXPECT_EQ(server.refused, "");
}

TEST(Session, AServerThatFellSilentIsGivenUp) {
  Server server;
  server.accept(false);
  server.now = server.session->deadline();
  server.session->tick(server.now);
  server.next<Pingreq>();
  server.say(Pingresp{});
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(server.session->end().kind, SessionEnd::Kind::none);
    server.now = server.session->deadline();
    server.session->tick(server.now);
  }
  EXPECT_EQ(server.session->end().why, "the server does not answer any more");
}

// While the log has no room the answers to pings are not read either.
TEST(Session, AServerIsNotGivenUpWhileItsMessagesWait) {
  Server server;
  server.accept(false);
  server.taking = false;
  server.publish(7, "a");
  for (int i = 0; i < 5; ++i) {
    server.now = server.session->deadline();
    server.session->tick(server.now);
    server.next<Pingreq>();
  }
  EXPECT_EQ(server.session->end().kind, SessionEnd::Kind::none);
}

TEST(Session, AnUnconfirmedPublishHasQosZeroAndTakesNoPlace) {
  Server server;
  EXPECT_FALSE(server.session->publish_unconfirmed("t", as_bytes("early")));
  server.accept(false);
  const std::size_t places = server.session->places();
  const auto first = server.session->publish_unconfirmed("t", as_bytes("x"));
  EXPECT_EQ(server.next<Publish>().qos, Qos::at_most_once);
  EXPECT_EQ(server.session->places(), places);
  EXPECT_LT(*first, *server.session->publish("t", as_bytes("y")));
}

}  // namespace
}  // namespace edgelog::mqtt
