#include "common/text/refill.h"

#include <gtest/gtest.h>

namespace edgelog::text {
namespace {

TEST(Refill, OnlyExactPlacesOfTheRecordItselfIdentifyIt) {
  const std::vector<FormerPlace> places{{3, 1200, false}, {1507, 40}};
  EXPECT_EQ(refill_value(places), "3~1200,1507:40");
  EXPECT_EQ(former_places("3~1200,1507:40"), std::vector{places[1]});
  for (const char* value : {"", "unknown", "3:", "3:-1", "3:1:2", "3:99999999999999999999", "3:1,4:2@77"})
    EXPECT_TRUE(former_places(value).empty()) << value;
}

TEST(Refill, AReaderKnowsOnlyWhatItHadReadOfTheLostLog) {
  LostReads stored;
  EXPECT_FALSE(stored.has("3:100"));
  stored.add({.read_in_epoch = 3, .present_epoch = 9000, .fork = 100, .next = 200});
  const LostReads lost(stored.text());
  for (const char* value : {"3:100", "2:199", "4~150", "3:150,2000:900"}) EXPECT_TRUE(lost.has(value)) << value;
  for (const char* value : {"", "unknown", "3:99", "3:200", "2000:150", "3:150@7", "3:150@x"})
    EXPECT_FALSE(lost.has(value)) << value;
}

TEST(Refill, TheOffsetsOfTwoRolledBackLogsStayApart) {
  LostReads lost;
  lost.add({.read_in_epoch = 3, .present_epoch = 10, .fork = 100, .next = 200});
  lost.add({.read_in_epoch = 10, .present_epoch = 20, .fork = 100, .next = 300});
  EXPECT_FALSE(lost.has("3:250"));
  EXPECT_TRUE(lost.has("3:250,10:299"));
}

TEST(Refill, AResultIsKnownByTheMarksOfItsOwnTask) {
  LostReads stored;
  stored.note_mark("open/0 1,1700000000000;0;;42,500");
  LostReads lost(stored.text());
  lost.add({.read_in_epoch = 3, .present_epoch = 9000, .fork = 10, .next = 20});
  EXPECT_TRUE(lost.has(refill_value_of_result("open/0", 42, "3:499")));
  EXPECT_FALSE(lost.has(refill_value_of_result("open/0", 42, "3:500")));
  EXPECT_FALSE(lost.has(refill_value_of_result("open/0", 43, "3:15")));
  EXPECT_FALSE(lost.has(refill_value_of_result("shut/0", 42, "3:15")));
}

}  // namespace
}  // namespace edgelog::text
