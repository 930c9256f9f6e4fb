#include "edge-agent/agent/pulse.h"

#include <gtest/gtest.h>

#include "edge-agent/agent/heartbeat.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

class PulseTest : public ::testing::Test {
 protected:
  PulseTest() {
    pulse.connected();
    EXPECT_EQ(heartbeats_in(1), 1);
  }
  // Asks once a second, as the driver does.
  int heartbeats_in(int count_of_seconds) {
    int sent = 0;
    for (int i = 0; i < count_of_seconds; ++i, now = now + seconds(1)) {
      if (!pulse.due(now, vitals)) continue;
      last = pulse.question(now);
      pulse.asked(now, ++ticket, vitals);
      pulse.taken(now, ticket);
      if (answers) answer(last.number);
      ++sent;
    }
    return sent;
  }
  bool answer(std::int32_t number) {
    uplink::SiteList list;
    list.number = number;
    return pulse.answered(list);
  }

  Pulse pulse{seconds(900)};
  Instant now = Instant{} + seconds(1000);
  Vitals vitals;
  uplink::Question last;
  std::uint64_t ticket = 0;
  bool answers = true;
};

TEST_F(PulseTest, AnIdleDayHasOneHeartbeatInEachPulse) { EXPECT_EQ(heartbeats_in(86'400), 96); }

TEST_F(PulseTest, OverdueEventsAreReportedEveryTenSecondsAndOnceAfterwards) {
  vitals.backlog = vitals.unsettled = true;
  EXPECT_EQ(heartbeats_in(100), 10);
  vitals.backlog = vitals.unsettled = false;
  EXPECT_EQ(heartbeats_in(800), 1);
}

TEST_F(PulseTest, AStateThatFlapsIsToldEveryTenSecondsInTheEnd) {
  int sent = 0;
  for (int second = 0; second < 1000; ++second) {
    vitals.shape = std::to_string(second);
    sent += heartbeats_in(1);
  }
  EXPECT_GE(sent, 100);
  EXPECT_LE(sent, 111);
}

TEST_F(PulseTest, ABusySiteReportsItsRatesUntilTheyAreZero) {
  for (int i = 0; i < 100; ++i) pulse.published(++ticket, 400);
  EXPECT_EQ(heartbeats_in(800), 3);
}

TEST_F(PulseTest, AnUploadIsAnnouncedOnceAndCalledOffAfterItsTransfer) {
  EXPECT_FALSE(pulse.must_announce(now, 8 << 10));
  ASSERT_TRUE(pulse.must_announce(now, 20'000));
  EXPECT_EQ(heartbeats_in(1), 1);
  EXPECT_FALSE(pulse.must_announce(now, 20'000));
  const std::uint64_t upload = ++ticket;
  pulse.published(upload, 20'000);
  EXPECT_EQ(heartbeats_in(60), 0);
  EXPECT_TRUE(last.uploading);
  pulse.taken(now, upload);
  EXPECT_EQ(heartbeats_in(60), 1);
  EXPECT_FALSE(last.uploading);
}

TEST_F(PulseTest, AQuestionIsRepeatedEveryTenSecondsUntilItIsAnswered) {
  answers = false;
  pulse.called();
  EXPECT_EQ(heartbeats_in(3), 1);
  EXPECT_EQ(heartbeats_in(100), 10);
  answers = true;
  EXPECT_EQ(heartbeats_in(800), 1);
}

TEST_F(PulseTest, AListThatWasOvertakenOrNeverAskedForIsNotUsed) {
  pulse.called();
  heartbeats_in(1);
  EXPECT_FALSE(answer(last.number - 1));
  EXPECT_FALSE(answer(last.number + 1));
  EXPECT_TRUE(answer(last.number));
}

TEST(Heartbeat, EventsThatLingerAreNoBacklogUntilTheyAreOverdue) {
  Config config;
  config.defaults.linger = seconds(300);
  Bench b("json", config);
  b.deliver("events/climate/hall", "{}");
  const auto draft = [&] { return draft_heartbeat(b.driver->core(), config, b.driver->now()); };
  const auto oldest_ms = [&] {
    const auto streams = draft().message.streams;
    return std::ranges::find(streams, "climate", &uplink::StreamState::topic)->oldest_ms;
  };
  b.settle(seconds(200));
  EXPECT_FALSE(draft().vitals.backlog || draft().vitals.unsettled);
  EXPECT_EQ(oldest_ms(), -1);
  b.settle(seconds(200));
  EXPECT_TRUE(draft().vitals.backlog && draft().vitals.unsettled);
  EXPECT_GT(oldest_ms(), 0);
}

}  // namespace
}  // namespace edgelog::agent
