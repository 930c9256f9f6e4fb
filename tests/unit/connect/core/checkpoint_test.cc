#include "connect/core/checkpoint.h"

#include <gtest/gtest.h>

#include "connect/core/key_format.h"

namespace edgelog::connect {
namespace {

TEST(Checkpoint, ReadsAndWritesVersion2) {
  const std::string text = "edgelog-2 s 7.1 a b c 10:14:11,12 - 4096 1 0 12638187200555641996";
  const auto checkpoint = decode_checkpoint(text);
  ASSERT_TRUE(checkpoint);
  EXPECT_EQ(checkpoint->phase, Checkpoint::Phase::stale);
  EXPECT_EQ(checkpoint->void_position, "");
  EXPECT_EQ(checkpoint->snapshot_lsn, 4096U);
  EXPECT_TRUE(checkpoint->unsure.contains("a"));
  EXPECT_FALSE(checkpoint->unsure.contains("b"));
  EXPECT_EQ(encode(*checkpoint), text);
  for (const char* other : {"", "ask Maria", "edgelog-2 e 7.1"}) EXPECT_FALSE(decode_checkpoint(other));
}

TEST(Checkpoint, KeepsTheTopicsMarkWithAndWithoutUnsureKeys) {
  for (const std::string unsure : {"", "12 34"}) {
    const std::string text = "edgelog-2 e 7.1 a b c - - 0 0 0 " + unsure + " topic 7.1/0a/02 99";
    const auto checkpoint = decode_checkpoint(text);
    ASSERT_TRUE(checkpoint);
    EXPECT_EQ(checkpoint->topic, (TopicMark{"7.1/0a/02", 99}));
    EXPECT_EQ(encode(*checkpoint), text);
  }
}

TEST(Checkpoint, TooManyUnsureKeysMakeAllUnsure) {
  UnsureKeys keys;
  for (int i = 0; i < 2'000; ++i) keys.add(std::to_string(i));
  EXPECT_TRUE(keys.hashes.empty());
  EXPECT_TRUE(keys.contains("any"));
}

TEST(Snapshot, SeesFinishedTransactionsAcrossTheWraparound) {
  const Snapshot snapshot("4294967290:4294967302:4294967290,4294967300");
  for (const std::uint32_t xid : {4294967289U, 4294967295U, 3U, 5U}) EXPECT_TRUE(snapshot.sees(xid)) << xid;
  for (const std::uint32_t xid : {4294967290U, 4U, 6U, 7U}) EXPECT_FALSE(snapshot.sees(xid)) << xid;
}

TEST(KeyFormat, ASeparatorInAValueMakesTheKeyAmbiguous) {
  EXPECT_FALSE(is_ambiguous(*parse_key("x/{a}/{b}"), "x/1/2"));
  EXPECT_FALSE(is_ambiguous(*parse_key("{a}"), "1/2"));
  EXPECT_TRUE(is_ambiguous(*parse_key("{a}/{b}"), "1/2/3"));
  EXPECT_TRUE(is_ambiguous(*parse_key("{a}{b}"), "12"));
}

}  // namespace
}  // namespace edgelog::connect
