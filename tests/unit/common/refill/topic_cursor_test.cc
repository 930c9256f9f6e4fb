#include "common/refill/topic_cursor.h"

#include <gtest/gtest.h>

namespace edgelog::refill {
namespace {

using Verdict = TopicCursor::Verdict;

// A transaction's marker follows its last record.
TopicCursor cursor_after_two_records() {
  TopicCursor cursor;
  EXPECT_TRUE(cursor.has_same_topic("id", {3}));
  EXPECT_EQ(cursor.see(0, {0, 100, "a"}), Verdict::news);
  EXPECT_EQ(cursor.see(0, {1, 101, "b"}), Verdict::news);
  cursor.reach(0, 3);
  return cursor;
}

TEST(TopicCursor, ReadsItsLastRecordAgainOnlyIfTheTopicHasGrown) {
  TopicCursor cursor = cursor_after_two_records();
  EXPECT_EQ(cursor.read_from(0, 3), 3);
  ASSERT_TRUE(cursor.has_same_topic("id", {5, 0}));
  EXPECT_EQ(cursor.read_from(0, 5), 1);
  EXPECT_EQ(cursor.see(0, {1, 101, "b"}), Verdict::known);
  EXPECT_EQ(cursor.see(0, {3, 102, "b"}), Verdict::news);
}

TEST(TopicCursor, NoticesATopicThatIsDeletedShorterOrOfAnotherId) {
  EXPECT_FALSE(cursor_after_two_records().has_same_topic("", {}));
  EXPECT_FALSE(cursor_after_two_records().has_same_topic("id", {2}));
  EXPECT_FALSE(cursor_after_two_records().has_same_topic("other", {9}));
}

TEST(TopicCursor, NoticesARestoredTopicThatHasGrownAgain) {
  TopicCursor cursor = cursor_after_two_records();
  ASSERT_TRUE(cursor.has_same_topic("id", {9}));
  EXPECT_EQ(cursor.see(0, {1, 500, "b"}), Verdict::replaced);
  EXPECT_EQ(cursor.start_again("t").code, Code::corrupt);
  ASSERT_TRUE(cursor.has_same_topic("id", {9}));
  EXPECT_EQ(cursor.read_from(0, 9), 0);
}

}  // namespace
}  // namespace edgelog::refill
