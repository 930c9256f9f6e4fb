#include "edge-agent/adapters/inputs/message_copies.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace edgelog::agent {
namespace {

// Delivers one message by each of these subscriptions, and returns how many deliveries count as no copy.
int taken_of_one_message(MessageCopies& copies, std::initializer_list<std::uint32_t> subscriptions) {
  int taken = 0;
  for (const std::uint32_t id : subscriptions) {
    mqtt::Publish packet;
    packet.topic = "events/doors/bell";
    mqtt::add_subscription_id(packet.properties, id);
    taken += !copies.is_copy(packet);
    copies.passed(packet);
  }
  return taken;
}

MessageCopies with_filters(const std::string& one, const std::string& other) {
  MessageCopies copies;
  copies.add_filter(one);
  copies.add_filter(other);
  return copies;
}

TEST(MessageCopies, AnEqualMessageCountsAfterItsSubscriptionHasGotAnotherIdentifier) {
  MessageCopies copies = with_filters("events/#", "events/doors/+");
  EXPECT_EQ(taken_of_one_message(copies, {1, 2}), 1);
  copies.subscriptions_changed();
  copies.subscribing(4);
  EXPECT_EQ(taken_of_one_message(copies, {3}), 1);
}

TEST(MessageCopies, ATopicThatFitsOneFilterHasNoCopies) {
  MessageCopies copies = with_filters("events/lifts/+", "events/doors/+");
  for (const std::uint32_t id : {1U, 2U, 3U}) EXPECT_EQ(taken_of_one_message(copies, {id}), 1);
}

TEST(MessageCopies, EqualMessagesBeforeDuringAndAfterAChangeOfFiltersEachCountOnce) {
  for (const int during : {0, 1, 2}) {
    MessageCopies copies = with_filters("events/#", "events/doors/+");
    EXPECT_EQ(taken_of_one_message(copies, {1}), 1);
    copies.subscribing(2);
    for (int i = 0; i < during; ++i) EXPECT_EQ(taken_of_one_message(copies, {2, 1}), 1);
    EXPECT_EQ(taken_of_one_message(copies, {2}), 1) << during << " messages while both filters fit";
  }
}

}  // namespace
}  // namespace edgelog::agent
