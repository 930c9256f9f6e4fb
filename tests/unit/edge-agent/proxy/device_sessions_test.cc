#include "edge-agent/proxy/device_sessions.h"

#include <gtest/gtest.h>

#include "common/mqtt/packets.h"

namespace edgelog::agent {
namespace {

struct DeviceSessionsTest : ::testing::Test {
  bool open(const std::string& id, std::uint32_t expiry_s, bool clean = false) {
    return sessions->open({"user", id}, {++connection, clean, expiry_s}, now);
  }
  void restart() {
    notes.apply(sessions->take_changes());
    sessions.emplace().restore(notes, now);
  }
  bool gets(std::string_view topic) { return sessions->subscribers_of(topic).contains(connection); }

  std::optional<DeviceSessions> sessions{std::in_place};
  InputNotes notes;
  Instant now{};
  std::uint64_t connection = 0;
};

// The examples of MQTT 5, 4.7, and empty levels.
TEST_F(DeviceSessionsTest, FiltersFitAsTheStandardSays) {
  for (const auto& [filter, topic, fits] : {std::tuple{"a/b/#", "a/b", true},
                                            {"a/b/#", "a/b/c/d", true},
                                            {"a/b/#", "a/bc", false},
                                            {"#", "a/b", true},
                                            {"a/+", "a", false},
                                            {"a/+", "a/", true},
                                            {"a/+", "a/b/c", false},
                                            {"+/+", "/a", true},
                                            {"+", "/a", false},
                                            {"+/b/#", "a/b", true},
                                            {"a//b", "a//b", true},
                                            {"a", "A", false},
                                            {"#", "$SYS/a", false},
                                            {"+/a", "$SYS/a", false},
                                            {"$SYS/+", "$SYS/a", true},
                                            {"/#", "/$a", true}}) {
    open("a", 0);
    ASSERT_TRUE(sessions->subscribe(connection, filter, 1));
    EXPECT_EQ(gets(topic), fits) << filter << " " << topic;
  }
}

TEST_F(DeviceSessionsTest, OverlappingFiltersGiveOneDeliveryWithTheHighestQos) {
  open("a", 0);
  sessions->subscribe(connection, "a/+", 1);
  sessions->subscribe(connection, "a/b", 0);
  EXPECT_EQ(sessions->subscribers_of("a/b"), (DeviceSessions::Subscribers{{connection, 1}}));
  EXPECT_TRUE(sessions->unsubscribe(connection, "a/+"));
  EXPECT_FALSE(sessions->unsubscribe(connection, "a/+"));
  EXPECT_EQ(sessions->subscribers_of("a/b"), (DeviceSessions::Subscribers{{connection, 0}}));
  EXPECT_EQ(sessions->take_changes(), "") << "a session that ends with its connection is not stored";
}

TEST_F(DeviceSessionsTest, ALastingSessionSurvivesARestartUntilACleanStart) {
  EXPECT_FALSE(open("a", mqtt::never_expires));
  sessions->subscribe(connection, "x", 1);
  restart();
  EXPECT_FALSE(gets("x"));
  EXPECT_FALSE(sessions->open({"other user", "a"}, {++connection, false, 0}, now));
  EXPECT_TRUE(open("a", mqtt::never_expires));
  EXPECT_TRUE(gets("x"));
  EXPECT_FALSE(open("a", 0, true));
  restart();
  EXPECT_TRUE(notes.values().empty());
}

TEST_F(DeviceSessionsTest, TheStoredFormatStaysReadable) {
  using namespace std::string_view_literals;
  notes.apply(InputNotes::entry("\0\4user\0\1a"sv, "\1\0\0\0\x3c\0\3x/#\1"sv));
  notes.apply(InputNotes::entry("\0\4user\0\1b"sv, "\1\0\0\0\x3c\0\7x"sv));
  restart();
  EXPECT_TRUE(open("a", 60));
  EXPECT_TRUE(gets("x/y"));
  EXPECT_EQ(sessions->take_changes(), "");
  EXPECT_FALSE(open("b", 60)) << "a malformed one is no session";
}

TEST_F(DeviceSessionsTest, ASessionExpiresOnlyWhileItIsAbsent) {
  open("a", 60);
  sessions->expire(now = now + seconds(1000));
  sessions->close(connection, now);
  now = now + seconds(59);
  EXPECT_TRUE(open("a", 60));
  sessions->close(connection, now);
  sessions->expire(now = now + seconds(60));
  restart();
  EXPECT_FALSE(open("a", 60));
}

TEST_F(DeviceSessionsTest, TheLongestAbsentMakesRoomAndThenSubscriptionsAreRefused) {
  sessions.emplace(1000);
  for (const char* id : {"a", "b", "c", "d"}) {
    open(id, 60);
    sessions->close(connection, now);
  }
  EXPECT_EQ(sessions->crowded_out(), 1U);
  EXPECT_TRUE(open("b", 60));
  EXPECT_FALSE(open("a", 60));
  EXPECT_TRUE(sessions->subscribe(connection, std::string(300, 'x'), 0));
  EXPECT_FALSE(sessions->subscribe(connection, "y", 0));
}

TEST_F(DeviceSessionsTest, AMissedMessageIsRememberedForADay) {
  open("hub", 0);
  sessions->subscribe(connection, "#", 0);
  sessions->published(connection, "own", now);
  EXPECT_FALSE(sessions->missed());
  open("door", 0);
  sessions->published(connection, "first", now);
  sessions->published(connection, "second", now = now + seconds(10));
  sessions->expire(now + seconds(86'399));
  ASSERT_TRUE(sessions->missed());
  EXPECT_EQ(sessions->missed()->topic, "first");
  sessions->expire(now + seconds(86'400));
  EXPECT_FALSE(sessions->missed());
}

TEST_F(DeviceSessionsTest, ASubscriberThatHasLeftDoesNotHideThePresentOne) {
  open("door", 0);
  const std::uint64_t door = connection;
  for (const char* subscriber : {"somebody who looks", "hub"}) {
    open(subscriber, 0);
    sessions->subscribe(connection, "#", 0);
    sessions->published(door, "open", now = now + seconds(3600));
    EXPECT_EQ(sessions->missed()->subscriber, subscriber);
    sessions->close(connection, now);
  }
}

TEST_F(DeviceSessionsTest, ARetainedMessageIsMissedOnlyByOthersWhileItsPublisherIsConnected) {
  const auto misses = [&](std::string_view filter) {
    sessions->subscribe(connection, filter, 0);
    sessions->look_for_retained(filter, now);
    return sessions->missed().has_value();
  };
  open("bridge 1", 0);
  sessions->retained(connection, "bridge/state");
  EXPECT_FALSE(misses("bridge/#"));
  sessions->close(connection, now);
  open("bridge 2", 0);
  EXPECT_FALSE(misses("bridge/#"));
  sessions->retained(connection, "bridge/state");
  open("hub", 0);
  EXPECT_FALSE(misses("bridge/+/set"));
  EXPECT_TRUE(misses("+/state"));
}

}  // namespace
}  // namespace edgelog::agent
