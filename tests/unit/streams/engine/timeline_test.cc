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

TEST(Timeline, RemembersWhereTheHolidaysBeganForAWeekAfterThem) {
  constexpr Millis hour = 3'600'000, start = 490'000 * hour;
  Timeline timeline;
  for (std::int64_t offset = 0; offset < 500 + 168; ++offset)
    timeline.add(offset, start + (offset + (offset < 500 ? 0 : 240)) * hour, {hour, hour});
  EXPECT_EQ(timeline.newest_until(500), start + 499 * hour);
}

}  // namespace
}  // namespace edgelog::streams
