#include "streams/core/checkpoint.h"

#include <gtest/gtest.h>

#include <set>

#include "common/base/prng.h"

namespace edgelog::streams {
namespace {

TEST(Checkpoint, VersionOneStaysReadable) {
  const std::string text =
      R"({"v":1,"origin":5,"from":48107,"open":1767225600000,"closed_at":48210,"newest":1767225611000,"ahead":7,"dirty":[-60000,60000,120000,180000]})";
  Checkpoint expected{48300, 5, 48107, 1767225600000, 48210, 1767225611000, 7};
  expected.dirty.add({-60000, 60000});
  expected.dirty.add({120000, 180000});
  EXPECT_TRUE(*read_checkpoint(48300, text) == expected);
  EXPECT_EQ(write_metadata(expected), text);
}

TEST(Checkpoint, ForeignMetadataIsAnErrorAndNoneIsAFreshStart) {
  for (const char* text :
       {"x", "{}", R"({"v":2})", R"({"v":1,"from":11})", R"({"v":1,"dirty":[1]})", R"({"v":1,"open":"a"})"})
    EXPECT_FALSE(read_checkpoint(10, text)) << text;
  EXPECT_TRUE(*read_checkpoint(10, "") == Checkpoint::starting_at(10));
}

TEST(Ranges, StaySmallAndLoseNothing) {
  Prng random(1);
  Ranges ranges;
  std::set<Millis> added;
  for (int i = 0; i < 200; ++i) {
    const Millis time = *added.insert(random.between(-5'000, 5'000)).first;
    ranges.add({time, time + 1});
  }
  EXPECT_EQ(ranges.all().size(), Ranges::count_max);
  const Ranges taken = ranges.take({0, 1'000});
  EXPECT_FALSE(ranges.overlaps({0, 1'000}));
  for (const Millis time : added) EXPECT_EQ((time >= 0 && time < 1'000 ? taken : ranges).first_from(time), time);
}

}  // namespace

}  // namespace edgelog::streams
