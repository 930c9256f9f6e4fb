#include "cloud-broker/sites/time_spans.h"

#include <gtest/gtest.h>

#include "common/base/prng.h"

namespace edgelog::broker::site_index {
namespace {

TEST(TimeSpans, AWrongClockDoesNotCoverTheYearsBetween) {
  TimeSpans spans;
  spans.add(0);
  for (std::int64_t time = 1'000'000; time <= 1'001'000; time += 10) spans.add(time);
  EXPECT_FALSE(spans.meets({1, 1'000'000}));
  EXPECT_TRUE(spans.meets({1, 1'000'001}));
  EXPECT_TRUE(spans.meets({.from_ms = 1'001'000}));
  EXPECT_FALSE(spans.meets({.from_ms = 1'001'001}));
}

TEST(TimeSpans, EveryAddedTimeIsMet) {
  Prng random(1);
  TimeSpans spans;
  std::vector<std::int64_t> times{INT64_MIN, INT64_MAX - 1};
  for (int i = 0; i < 200; ++i) times.push_back(random.between(-1'000, 1'000));
  for (const std::int64_t time : times) spans.add(time);
  EXPECT_EQ(spans.all().size(), TimeSpans::count_max);
  for (const std::int64_t time : times) EXPECT_TRUE(spans.meets({time, time + 1})) << time;
}

}  // namespace
}  // namespace edgelog::broker::site_index
