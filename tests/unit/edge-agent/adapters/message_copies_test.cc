#include "edge-agent/adapters/inputs/message_copies.h"

#include <gtest/gtest.h>

#include <initializer_list>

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

TEST(MessageCopies, EqualMessagesBeforeDuringAndAfterAChangeOfFiltersEachCountOnce) {
  for (const int during : {0, 1, 2}) {
    MessageCopies copies;
    EXPECT_EQ(taken_of_one_message(copies, {1}), 1);
    copies.subscribing(2);
    for (int i = 0; i < during; ++i) EXPECT_EQ(taken_of_one_message(copies, {2, 1}), 1);
    EXPECT_EQ(taken_of_one_message(copies, {2}), 1) << during << " messages while both filters fit";
  }
}

}  // namespace
}  // namespace edgelog::agent
