#include "streams/core/marks.h"

#include <gtest/gtest.h>

#include "streams/core/replay.h"

namespace edgelog::streams {
namespace {

Mark mark_at(Millis time, std::vector<Millis> wrote) { return {time, std::move(wrote), {{7, time, time}}}; }

TEST(Marks, VersionOneStaysReadable) {
  Mark mark{5'000, {5'000, 0, 4'900}, {{7, 30, 30}, {1'004, 90, 70, 80, 60'000}}, -60'000};
  mark.dirty.add({0, 60'000});
  const std::string text = "1,5000;0,-1,100;-60000,0,60000;7,30;1004,90,20,10,60000";
  EXPECT_EQ(write_mark(mark), text);
  EXPECT_TRUE(read_mark(text) == mark);
  for (const char* const other :
       {"", "2,5000;0;;7,30", "1,5000;0;", "1,5000;0;;7", "1,5000;0;;7,x", "1,5;0;;7,3,4,0,0"})
    EXPECT_FALSE(read_mark(other)) << other;
}

TEST(Marks, NothingIsLostWhileEachPartitionHasItsLastCommit) {
  EXPECT_FALSE(find_lost_results({{10, mark_at(10, {10, 0})}, {0}}));
  EXPECT_FALSE(find_lost_results({{10, mark_at(20, {20})}})) << "the offsets went back further";
}

TEST(Marks, PartitionsOfOneMomentContinueFromTheNewestMark) {
  const auto lost = find_lost_results({{50, mark_at(10, {10, 0, 0})}, {60, mark_at(20, {10, 20, 0})}, {70}});
  ASSERT_TRUE(lost && lost->last_whole);
  EXPECT_EQ(lost->last_whole->time, 20);
  EXPECT_FALSE(lost->some_repeat);
}

TEST(Marks, PartitionsOfDifferentMomentsContinueBeforeTheFirstLoss) {
  const auto lost = find_lost_results({{30, mark_at(10, {10, 0})}, {40, mark_at(40, {30, 40})}});
  ASSERT_TRUE(lost && lost->last_whole);
  EXPECT_EQ(lost->last_whole->time, 10);
  EXPECT_TRUE(lost->some_repeat);
}

TEST(Marks, AnEmptyTopicIsComputedFromTheStart) {
  const auto lost = find_lost_results({{30}});
  ASSERT_TRUE(lost);
  EXPECT_FALSE(lost->last_whole || lost->some_repeat);
}

TEST(Marks, ExpiredResultsAreNotLost) {
  EXPECT_FALSE(find_lost_results({{30, std::nullopt, 35}}));
  EXPECT_FALSE(find_lost_results({{30, std::nullopt, 5}, {40, mark_at(40, {30, 40})}}));
  EXPECT_TRUE(find_lost_results({{50, std::nullopt, 5}, {40, mark_at(40, {30, 40})}}));
}

TEST(Marks, ARewindPassesNoEndOfAnInputAndKnowsAddedOnes) {
  std::vector<Checkpoint> checkpoints{{100, 5, 90, 9'000}, {20, 0, 20, 9'000}, {40, 3, 40, 9'000}};
  checkpoints[0].done = 9'000;
  rewind(checkpoints, {1, 2, 3}, Mark{1, {1}, {{2, 30, 25, 28, 4'000}, {1, 50, 45, 48, 4'000}}});
  const auto places = [](const Checkpoint& each) { return std::vector{each.from, each.offset, each.again}; };
  using Numbers = std::vector<std::int64_t>;
  EXPECT_EQ(places(checkpoints[0]), (Numbers{45, 50, 100}));
  EXPECT_EQ(places(checkpoints[1]), (Numbers{20, 20, 20}));
  EXPECT_EQ(places(checkpoints[2]), (Numbers{3, 3, 40}));
  EXPECT_EQ(checkpoints[0].open, 4'000);
  EXPECT_EQ(checkpoints[0].done, no_time);
  checkpoints[0].wrote = {{1'004, 0}, {3, 77}};
  EXPECT_TRUE(*read_checkpoint(50, write_metadata(checkpoints[0])) == checkpoints[0]);
}

TEST(Replay, OnlyRecordsThatHadResultsAreRepeatsAlsoAfterARestart) {
  std::vector<Checkpoint> checkpoints{Checkpoint::starting_at(10), Checkpoint::starting_at(10)};
  checkpoints[0].again = 12;
  Replay(checkpoints, false).stamp(checkpoints);
  Replay replay(checkpoints, false);
  const auto is_repeat = [&replay](std::size_t input, std::int64_t offset) {
    if (replay.turns_at(input, offset)) replay.turn();
    return replay.repeats(0);
  };
  EXPECT_TRUE(is_repeat(0, 10));
  EXPECT_FALSE(is_repeat(1, 10));
  EXPECT_TRUE(is_repeat(0, 11));
  EXPECT_FALSE(is_repeat(0, 12));
  replay.include(1, 11);
  EXPECT_TRUE(is_repeat(1, 11));
}

TEST(Replay, ACorrectionIsNewsOnceAllWindowsAreRepeated) {
  std::vector<Checkpoint> checkpoints{{10, 0, 10, 1'000}};
  checkpoints[0].again_open = 5'000;
  Replay replay(checkpoints, true);
  replay.stamp(checkpoints);
  EXPECT_TRUE(replay.repeats(4'000));
  EXPECT_FALSE(replay.repeats(5'000));
  checkpoints[0].open = 5'000;
  replay.stamp(checkpoints);
  EXPECT_FALSE(replay.repeats(4'000));
  EXPECT_EQ(checkpoints[0].again_open, no_time);
}

}  // namespace
}  // namespace edgelog::streams
