#include "connect/core/rejected.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

TEST(Rejected, KnowsWhichOffsetsHaveRowsFromItsFirstOffsetOn) {
  Rejected written("9:ab @3", 10);
  for (const std::int64_t offset : {10, 12, 13, 13, 20}) written.add(offset);
  EXPECT_EQ(written.word(), " !10,0+1,1+2,6+1");
  const Rejected read("29:cd" + written.word() + " 77", 30);
  for (const std::int64_t offset : {9, 10, 12, 13, 20}) EXPECT_TRUE(read.may_have(offset)) << offset;
  for (const std::int64_t offset : {11, 14, 19, 21}) EXPECT_FALSE(read.may_have(offset)) << offset;
}

TEST(Rejected, DropsWhatIsAfterAnOffsetThatWasMovedBack) { EXPECT_EQ(Rejected(" !10,2+5,3+1", 14).word(), " !10,2+2"); }

TEST(Rejected, TrustsTheDeadLettersOfTheRangesThatItForgets) {
  Rejected rejected;
  for (std::int64_t i = 0; i <= static_cast<std::int64_t>(Rejected::ranges_max); ++i) rejected.add(5 + 2 * i);
  EXPECT_TRUE(rejected.may_have(4) && rejected.may_have(5) && rejected.may_have(7));
  EXPECT_FALSE(rejected.may_have(6));
}

}  // namespace
}  // namespace edgelog::connect
