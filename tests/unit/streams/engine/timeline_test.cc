#include "streams/core/timeline.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "streams/core/checkpoint.h"

namespace edgelog::streams {
namespace {

TEST(Timeline, BoundsTheNewestRecordBeforeEveryOffsetAfterARestart) {
  for (const std::int64_t period : {7, 100, 900}) {
    const auto time_at = [&](std::int64_t offset) { return offset % period < 5 ? offset : offset * 300; };
    Checkpoint written;
    for (std::int64_t offset = 0; offset < 2'000; ++offset)
      written.timeline.add(offset, time_at(offset), {1'000, 1'000});
    EXPECT_LE(written.timeline.stretches.size(), Timeline::stretches_max);
    const auto restored = read_checkpoint(2'000, write_metadata(written));
    ASSERT_TRUE(restored);
    Millis newest = no_time;
    for (std::int64_t offset = 0; offset < 2'000; ++offset) {
      const auto bounds = restored->timeline.newest_before(offset, time_at(offset));
      ASSERT_LE(bounds.at_least, newest);
      ASSERT_GE(bounds.at_most, newest);
      newest = std::max(newest, time_at(offset));
      ASSERT_TRUE(period < 900 || bounds.at_most <= newest + 1'000) << "rare backlogs cost at most one window";
    }
  }
}

}  // namespace
}  // namespace edgelog::streams
