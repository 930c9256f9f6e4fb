#include "lake/reader/lost_history.h"

#include <gtest/gtest.h>

namespace edgelog::ops {
namespace {

constexpr std::int64_t day = 86'400'000;

KeptTopic table_of(const char* uuid, std::optional<std::int64_t> oldest_ms, std::int64_t complete_since_ms = 0) {
  return {.complete_since_ms = complete_since_ms, .oldest_ms = oldest_ms, .table = uuid, .topic_id = "topic"};
}

std::vector<Offer> offering(const KeptTopic& kept) { return {{"lake", {"https://log"}, {{"energy", kept}}}}; }

lake::Metadata aged(std::int64_t age_ms) {
  lake::Metadata table;
  table.age_ms = age_ms;
  return table;
}

TEST(LostHistory, ErasureAndExpiryLoseNothing) {
  EXPECT_FALSE(has_lost_history(table_of("a", day, 5 * day), table_of("a", std::nullopt, 5 * day), aged(0)));
  EXPECT_TRUE(covers(table_of("a", 9 * day, 5 * day), history_of(table_of("a", day, 5 * day))));
  EXPECT_TRUE(covers(table_of("b", 9 * day), history_of(table_of("a", day))));
}

TEST(LostHistory, ATableThatBeginsAgainHasLostWhatTheLogHasDeleted) {
  EXPECT_TRUE(has_lost_history(table_of("a", day), table_of("b", std::nullopt, 9 * day), aged(0)));
  EXPECT_FALSE(has_lost_history(table_of("a", day), table_of("b", std::nullopt), aged(0)));
  EXPECT_FALSE(has_lost_history(table_of("a", std::nullopt), table_of("b", std::nullopt, 9 * day), aged(0)));
}

TEST(LostHistory, AnAnnouncementOfVersion08MeansATableThatIsNotNew) {
  const KeptTopic announced{.oldest_ms = day}, present = table_of("b", 8 * day, 9 * day);
  EXPECT_TRUE(has_lost_history(announced, present, aged(1'000)));
  EXPECT_FALSE(has_lost_history(announced, present, aged(day)));
}

TEST(LostHistory, AWholeLogDoesNotMakeUpForTheRowsOfAFormerOne) {
  KeptTopic moved = table_of("a", day);
  moved.lost_until_ms = 9 * day;
  EXPECT_FALSE(covers(table_of("b", 9 * day), history_of(moved)));
}

TEST(LostHistory, AShorterRetentionOrALaterGapCoversNothing) {
  KeptTopic brief = table_of("a", 9 * day);
  brief.retention_ms = day;
  EXPECT_FALSE(covers(brief, history_of(table_of("a", day))));
  EXPECT_FALSE(covers(table_of("a", day, 9 * day), history_of(table_of("a", day))));
}

TEST(LostHistory, AnEarlyImportMakesTheLossUncertainButDoesNotHideIt) {
  const LostHistory lost = history_of(table_of("a", day), 9 * day, 10 * day);
  const auto cause = [&lost](const KeptTopic& kept) {
    const auto hole = hole_of(lost, offering(kept), "energy", 10 * day);
    return hole ? std::optional(hole->cause) : std::nullopt;
  };
  EXPECT_EQ(cause(table_of("b", 9 * day, 10 * day)), lake::Hole::Cause::lost_table);
  EXPECT_EQ(cause(table_of("b", day, 10 * day)), lake::Hole::Cause::lost_part_of_table);
  EXPECT_EQ(cause(table_of("a", day)), std::nullopt);
}

TEST(LostHistory, ALossEndsWhenItsRowsWouldHaveExpired) {
  LostHistory lost = history_of(table_of("a", day), 9 * day, 10 * day);
  lost.retention_ms = 30 * day;
  EXPECT_TRUE(hole_of(lost, {}, "energy", 39 * day));
  EXPECT_FALSE(hole_of(lost, {}, "energy", 41 * day));
}

}  // namespace
}  // namespace edgelog::ops
