#include "streams/core/doubts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "streams/core/checkpoint.h"

namespace edgelog::streams {
namespace {

TEST(Doubts, AReaderLearnsOfEachHoweverFarBehindItIsAndOfNoneTwice) {
  const std::vector<std::string> sites{"", "ams", "a,b", "a;b", "a\"b", "\xff", std::string(200, 'x')};
  std::mt19937 chance(1);
  Doubts writer, reader;
  std::vector<Doubt> added, heard;
  for (Millis turn = 0; turn < 400; ++turn) {
    const auto from = static_cast<Millis>(chance() % 2'000);
    added.push_back({{from, from + 20}, sites[chance() % sites.size()]});
    writer.add(added.back(), 1'800'000'000'000 + turn % 7 * 20'000);  // Its clock jumps back.
    if (chance() % 6 != 0) continue;
    Checkpoint written;
    written.doubts = writer.doubts_text();
    const auto stored = read_checkpoint(0, write_metadata(written));
    ASSERT_TRUE(stored);
    for (const Doubt& each : reader.hear("hours", stored->doubts)) heard.push_back(each);
    reader = Doubts("", reader.heard_text());
    EXPECT_TRUE(reader.hear("hours", stored->doubts).empty());
    for (const Doubt& doubt : added)
      ASSERT_TRUE(std::ranges::any_of(heard, [&](const Doubt& each) {
        return (each.site.empty() || each.site == doubt.site) && each.times.from <= doubt.times.from &&
               each.times.to >= doubt.times.to;
      }));
  }
}

TEST(Doubts, ABacklogIsReportedOnce) {
  Doubts doubts;
  EXPECT_TRUE(doubts.add({{10, 50}, "ams"}, 1));
  EXPECT_FALSE(doubts.add({{20, 50}, "ams"}, 2));
  EXPECT_TRUE(doubts.add({{20, 50}, "rio"}, 3));
}

}  // namespace
}  // namespace edgelog::streams
