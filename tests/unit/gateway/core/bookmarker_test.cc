#include "gateway/core/bookmarker.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

fleet::LogPlace place_at(std::int64_t offset, std::int32_t epoch = 1) {
  return {{}, {{LeaderEpoch{epoch}, Offset{offset}}}};
}
fleet::Bookmark places(std::int64_t commands, std::int64_t others) {
  return {place_at(commands), place_at(others), place_at(others)};
}
Instant second(std::int64_t number) { return Instant{} + seconds(number); }

TEST(Bookmarker, TakesTheEndOfTheCommandsAfterTheOtherPlaces) {
  Bookmarker bookmarker(seconds(100));
  EXPECT_FALSE(bookmarker.step(second(2), {places(3, 10), second(1), {}}));
  EXPECT_FALSE(bookmarker.step(second(3), {places(4, 11), second(2), {}})) << "a handover may name an unread command";
  EXPECT_EQ(bookmarker.step(second(4), {places(5, 12), second(3), {}}), places(5, 10));
  for (const int at : {5, 6}) EXPECT_FALSE(bookmarker.step(second(at), {places(6, 13), second(at), {}}));
}

TEST(Bookmarker, NeverPassesAnOpenCommandAndMovesOnWhileSomeAreAlwaysOpen) {
  Bookmarker bookmarker(seconds(2));
  for (int at = 1; at <= 6; ++at) EXPECT_FALSE(bookmarker.step(second(at), {places(at, at), second(at), Offset{1}}));
  EXPECT_EQ(bookmarker.step(second(7), {places(7, 7), second(7), Offset{5}}), places(4, 3));
  EXPECT_EQ(bookmarker.step(second(8), {places(8, 8), second(8), Offset{6}}), places(6, 5));
}

TEST(BookmarkRecord, IsStoredAsDocumented) {
  constexpr std::string_view stored =
      R"({"v":1,"commands":{"topic_id":"01000000000000000000000000000000","partitions":[{"epoch":2,"offset":9}]},)"
      R"("handovers":{"topic_id":"00000000000000000000000000000000","partitions":[{"epoch":1,"offset":4}]},)"
      R"("outcomes":{"topic_id":"00000000000000000000000000000000","partitions":[]}})";
  fleet::Bookmark bookmark{place_at(9, 2), place_at(4)};
  bookmark.commands.topic_id.front() = std::byte{1};
  EXPECT_EQ(encode(bookmark), stored);
  EXPECT_EQ(fleet::decode_bookmark(stored), bookmark);
  EXPECT_FALSE(fleet::decode_bookmark(R"({"v":2})"));
  EXPECT_EQ(fleet::bookmarked_topic(fleet::bookmark_key("setpoints")), "setpoints");
}

TEST(BookmarkRecord, TheEarliestOfTwoPlacesLiesBeyondNeither) {
  EXPECT_EQ(earliest_of(place_at(10, 5), place_at(100, 3)), place_at(10, 3));
  EXPECT_EQ(earliest_of(place_at(10), {}), place_at(0, 0));
}

}  // namespace
}  // namespace edgelog::gateway
