#include "edge-agent/adapters/inputs/message_copies.h"

#include <gtest/gtest.h>

#include <initializer_list>

#include "common/mqtt/filter_ids.h"

namespace edgelog::agent {
namespace {

struct Copies : ::testing::Test {
  // Delivers an equal message by each of these subscriptions, and returns how many deliveries count as no copy.
  int taken(std::initializer_list<std::uint32_t> subscriptions, mqtt::Qos qos = mqtt::Qos::at_least_once) {
    int count = 0;
    for (const std::uint32_t id : subscriptions) {
      mqtt::Publish packet;
      packet.topic = "events/doors/bell";
      packet.qos = qos;
      mqtt::add_subscription_id(packet.properties, id);
      count += !copies.is_copy(packet);
      copies.passed(packet);
    }
    return count;
  }

  MessageCopies copies;
  std::uint32_t doors = mqtt::filter_id("events/doors/+"), all = mqtt::filter_id("events/#");
};

TEST_F(Copies, SubscribingAgainNeitherDropsNorDoublesAMessage) {
  copies.subscribed_together({"events/#", "events/doors/+"});
  EXPECT_EQ(taken({all, all | mqtt::snapshot_id_bit, all}), 3);
  copies.granted("events/doors/+");
  EXPECT_EQ(taken({doors | mqtt::snapshot_id_bit}), 0);
}

TEST_F(Copies, FiltersThatTheServerNeverHadTogetherBringNoCopies) {
  copies.subscribed_together({"events/doors/+", "events/+/front"});
  copies.subscribed_together({"events/#"});
  EXPECT_EQ(taken({doors, all}), 2);
}

TEST_F(Copies, TheIdentifiersOfAnOlderAgentProveNoCopy) {
  copies.subscribed_together({"events/#", "events/doors/+"});
  EXPECT_EQ(taken({1, 2, all}), 3);
}

TEST_F(Copies, AMessageWithQos0MayComeBetweenTwoCopies) {
  copies.subscribed_together({"events/#", "events/doors/+"});
  EXPECT_EQ(taken({doors}), 1);
  EXPECT_EQ(taken({doors, all}, mqtt::Qos::at_most_once), 1);
  EXPECT_EQ(taken({all}), 0);
}

TEST_F(Copies, ASharedFilterOverlapsToo) {
  copies.subscribed_together({"$share/group/events/#", "events/doors/+"});
  EXPECT_EQ(taken({doors, mqtt::filter_id("$share/group/events/#")}), 1);
}

TEST_F(Copies, EqualMessagesBeforeDuringAndAfterAChangeOfFiltersEachCountOnce) {
  for (const int during : {0, 1, 2}) {
    copies = {};
    copies.subscribed_together({"events/#", "events/doors/+"});
    copies.adding("events/#");
    EXPECT_EQ(taken({doors}), 1);
    copies.granted("events/#");
    for (int i = 0; i < during; ++i) EXPECT_EQ(taken({all, doors}), 1);
    EXPECT_EQ(taken({all}), 1) << during << " messages while both filters fit";
  }
}

}  // namespace
}  // namespace edgelog::agent
