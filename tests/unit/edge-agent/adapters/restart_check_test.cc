#include "edge-agent/adapters/inputs/restart_check.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

struct CheckedRestart {
  std::int64_t away_s = 20, uptime_s = 9000;
  int messages = 500;
  bool kept = true, has_count = false, dropped = false;

  bool is_proved() const {
    const Instant back = Instant{} + seconds(away_s);
    RestartCheck check;
    check.begin(WallMillis{0});
    check.subscribed(back, kept);
    for (int n = 0; n < messages; ++n) check.received();
    check.observe_uptime(back, uptime_s);
    check.review(back, WallMillis{away_s * 1000});
    if (has_count) check.observe_drop_count();
    if (dropped) check.doubt();
    check.review(back + seconds(2), WallMillis{(away_s + 2) * 1000});
    return check.is_proved();
  }
};

TEST(RestartCheck, NeedsAKeptSessionAtAServerThatRanAndDroppedNothing) {
  EXPECT_TRUE(CheckedRestart{}.is_proved());
  EXPECT_FALSE(CheckedRestart{.uptime_s = 15}.is_proved());
  EXPECT_FALSE(CheckedRestart{.kept = false}.is_proved());
  EXPECT_FALSE(CheckedRestart{.dropped = true}.is_proved());
}

TEST(RestartCheck, ACountThatMayHaveExpiredProvesNothing) {
  EXPECT_FALSE(CheckedRestart{.away_s = 600}.is_proved());
  EXPECT_TRUE((CheckedRestart{.away_s = 600, .messages = 5}.is_proved()));
  EXPECT_TRUE((CheckedRestart{.away_s = 600, .has_count = true}.is_proved()));
}

}  // namespace
}  // namespace edgelog::agent
