#include "gateway/core/suspensions.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

TEST(Suspensions, RestartsAndElectionsKeepAnOrderAndAJumpSuspendsIt) {
  for (const auto& [is_replicated, jump] : {std::pair(false, 10), std::pair(true, 1000)}) {
    Suspensions orders;
    std::int32_t epoch = 5000;
    orders.epoch_seen(LeaderEpoch{epoch}, is_replicated);
    orders.logged("a1", "0.7");
    for (int start = 0; start < 20; ++start) {
      EXPECT_FALSE(orders.epoch_seen(LeaderEpoch{-1}, is_replicated));
      EXPECT_FALSE(orders.epoch_seen(LeaderEpoch{epoch += jump - 1}, is_replicated));
    }
    EXPECT_TRUE(orders.epoch_seen(LeaderEpoch{epoch + jump}, is_replicated));
    EXPECT_EQ(orders.unmarked(), (Suspensions::Versions{{"a1", "0.7"}}));
  }
}

TEST(Suspensions, ALaterRecordNeedsNoMark) {
  Suspensions orders;
  orders.epoch_seen(LeaderEpoch{0}, false);
  for (const char* agent : {"repeated", "withdrawn", "left"}) orders.logged(agent, "0.7");
  orders.epoch_seen(LeaderEpoch{1000}, false);
  orders.logged("repeated", "0.7");
  orders.logged("withdrawn", std::nullopt);
  EXPECT_FALSE(orders.epoch_seen(LeaderEpoch{1000}, false));
  EXPECT_EQ(orders.unmarked(), (Suspensions::Versions{{"left", "0.7"}}));
}

}  // namespace
}  // namespace edgelog::gateway
