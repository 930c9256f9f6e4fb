#include "common/mqtt/io/mqtt_retry.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "common/uplink/spread.h"

namespace edgelog::io {
namespace {

TEST(MqttRetry, ACrowdSpreadsItsFirstAttemptsEvenlyAndWaitsLongerAfterAFailure) {
  const MqttOptions options{.reconnect_spread = [] { return seconds(60); }};
  MqttRetry retry(options);
  const Instant began{0}, lost = began + seconds(100);
  int early = 0;
  for (int i = 0; i < 10'000; ++i) {
    retry.ready(began);
    const Duration first = retry.over(lost) - lost, second = retry.over(lost) - lost;
    early += first < seconds(15) ? 1 : 0;
    ASSERT_LE(std::max(first, second), seconds(61));
    ASSERT_GE(second, seconds(30));
  }
  EXPECT_NEAR(early, 2500, 500);
}

TEST(MqttRetry, TenThousandSitesReturnEvenlyWithinAMinuteHoweverLongTheServerWasDown) {
  const MqttOptions options{.reconnect_spread = [] { return uplink::reconnect_spread(seconds(30)); }};
  MqttRetry retry(options);
  const Instant began{0}, lost = began + seconds(100);
  for (const int down_s : {1, 5, 30, 600}) {
    const Instant back = lost + seconds(down_s);
    std::map<std::int64_t, int> by_five_seconds;
    for (int site = 0; site < 10'000; ++site) {
      retry.ready(began);
      Instant attempt = retry.over(lost);
      while (attempt < back) attempt = retry.over(attempt);
      ASSERT_LE(attempt - back, seconds(55));
      ++by_five_seconds[to_millis(attempt - back) / 5000];
    }
    for (const auto& [slot, sites] : by_five_seconds) EXPECT_LT(sites, 1350) << down_s << " s down, slot " << slot;
  }
}

TEST(MqttRetry, OnlyAClientThatHasWaitedForItsTurnOutlastsABusyServer) {
  Duration spread = seconds(45);
  const MqttOptions options{.reconnect_spread = [&spread] { return spread; }};
  MqttRetry retry(options);
  const Instant began{0}, lost = began + seconds(100);
  retry.ready(began);
  retry.over(lost, Culprit::path);
  EXPECT_LT(retry.extended_deadline(lost), lost);
  retry.over(lost, Culprit::server);
  EXPECT_EQ(retry.extended_deadline(lost), lost + seconds(90));
  spread = seconds(4);
  EXPECT_EQ(retry.extended_deadline(lost), lost + seconds(8));
}

TEST(MqttRetry, OnlyAFailureOfTheServerMakesItWaitForTheCrowd) {
  const MqttOptions options{.reconnect_spread = [] { return seconds(60); }};
  MqttRetry retry(options);
  const Instant began{0}, lost = began + seconds(100);
  for (int session = 0; session < 100; ++session) {
    retry.ready(began);
    ASSERT_LE(retry.over(lost, Culprit::path) - lost, options.backoff_min);
    for (int attempt = 0; attempt < 10; ++attempt)
      ASSERT_LE(retry.over(lost, Culprit::path) - lost, options.backoff_max);
    ASSERT_EQ(retry.give_up_at(lost), lost + seconds(3));
    ASSERT_EQ(retry.head_start(), Duration{0});
    retry.over(lost, Culprit::server);
    ASSERT_EQ(retry.give_up_at(lost), never);  // a slow link gets its time
    ASSERT_EQ(retry.head_start(), milliseconds(2500));
  }
}

TEST(MqttRetry, SilenceEarnsOneMoreTryInEachRound) {
  const MqttOptions options{.reconnect_spread = [] { return seconds(60); }};
  MqttRetry retry(options);
  const Instant lost{0};
  retry.over(lost, Culprit::server);
  for (int round = 0; round < 20; ++round) {
    ASSERT_LE(retry.over(lost, Culprit::path) - lost, options.backoff_max);
    ASSERT_GE(retry.over(lost, Culprit::path) - lost, seconds(60));  // a server that reboots is silent for a while
  }
}

TEST(MqttRetry, TenSitesLeaveHardlyAnyHeadStart) {
  const MqttOptions options{.reconnect_spread = [] { return uplink::reconnect_spread(milliseconds(30)); }};
  MqttRetry retry(options);
  EXPECT_LE(retry.over(Instant{0}) - Instant{0}, milliseconds(245));
  EXPECT_EQ(retry.head_start(), milliseconds(45));
}

}  // namespace
}  // namespace edgelog::io
