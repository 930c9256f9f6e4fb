#include "gateway/core/fair_shares.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

constexpr Instant share_start{1'000'000'000};
constexpr FairShares::Batch flood_batch{50'000, false, true}, door_batch{300, true, true};

TEST(FairShares, TheDefaultDoesNotSlowTheLargestBacklogOfAnAgent) {
  FairShares shares({});
  for (std::int64_t sent = 0; sent < 1 << 30; sent += flood_batch.bytes)
    ASSERT_EQ(shares.admit(share_start, "returning", flood_batch), share_start);
  EXPECT_TRUE(shares.take_changes().empty());
}

TEST(FairShares, ASiteGetsItsRateHoweverLongItWaitsAfterARefusal) {
  for (const int backoff : {1, 5, 75}) {
    FairShares shares({{.per_second = 10'000, .burst = 0}});
    double sent = 0;
    for (Instant now = share_start; now < share_start + seconds(3600); now = now + seconds(backoff)) {
      shares.tick(now);
      while (shares.admit(now, "chatty", flood_batch)) sent += static_cast<double>(flood_batch.bytes);
    }
    EXPECT_NEAR(sent / 3600, 10'000, 300) << backoff;
  }
}

TEST(FairShares, AThrottledSiteIsNamedUntilItIsCalmAndDelaysNeitherItsDoorsNorOthers) {
  FairShares shares({{.per_second = 10'000, .burst = 0}});
  while (shares.admit(share_start, "chatty", flood_batch)) {
  }
  EXPECT_EQ(shares.admit(share_start, "other", flood_batch), share_start);
  int doors = 0;
  while (shares.admit(share_start, "chatty", door_batch) == share_start) ++doors;
  EXPECT_EQ(doors, 55);  // small batches are no way around the rate
  auto changes = shares.take_changes();
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_TRUE(changes[0].agent == "chatty" && changes[0].throttled);
  shares.tick(share_start + seconds(90));
  changes = shares.take_changes();
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_FALSE(changes[0].throttled);
  EXPECT_EQ(shares.metrics().throttled.value(), 0);
}

TEST(FairShares, NothingWaitsInAGatewayThatIsShortOfMemory) {
  FairShares shares({{.per_second = 50'000, .burst = 0}});
  shares.admit(share_start, "chatty", flood_batch);
  EXPECT_FALSE(shares.admit(share_start, "chatty", {flood_batch.bytes, false, false}));
  EXPECT_EQ(shares.admit(share_start, "chatty", flood_batch), share_start + seconds(1));
}

}  // namespace
}  // namespace edgelog::gateway
