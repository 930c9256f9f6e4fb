#include "common/base/backoff.h"

#include <gtest/gtest.h>

namespace edgelog {
namespace {

TEST(BackoffPause, DoublesUpToTheLongestAndNeverOverflows) {
  EXPECT_EQ(backoff_pause(seconds(1), -1, seconds(60)), seconds(1));
  EXPECT_EQ(backoff_pause(seconds(1), 5, seconds(60)), seconds(32));
  for (const std::int64_t doublings : {6, 34, 63, 64, 1'000'000})
    EXPECT_EQ(backoff_pause(seconds(1), doublings, seconds(60)), seconds(60));
}

}  // namespace
}  // namespace edgelog
