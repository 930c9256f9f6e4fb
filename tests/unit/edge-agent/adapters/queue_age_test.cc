#include "edge-agent/adapters/inputs/queue_age.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

TEST(QueueAge, IsOldFromALongWaitUntilTheWindowEmptiesOrAMinuteHasPassed) {
  const auto at = [](int second) { return Instant{} + seconds(second); };
  QueueAge queue;
  queue.waited(at(0), at(40));
  EXPECT_FALSE(queue.is_old());
  queue.waited(at(40), at(80));
  queue.review(at(81), 20);
  EXPECT_TRUE(queue.is_old());

  QueueAge busy = queue;
  queue.review(at(82), 3);
  busy.review(at(140), 20);
  EXPECT_FALSE(queue.is_old());
  EXPECT_FALSE(busy.is_old());
}

}  // namespace
}  // namespace edgelog::agent
