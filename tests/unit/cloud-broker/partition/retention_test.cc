// Retention holds to a tenth where a topic sets no segment limits, and frees a full disk.
#include <gtest/gtest.h>

#include <map>

#include "cloud-broker/log/reserve_disk.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/segment_limits.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

class TightRetention : public ::testing::Test {
 protected:
  static constexpr std::int64_t hour_ms = 3'600'000, day_ms = 24 * hour_ms;

  TightRetention() {
    world.config.free_bytes_min = 1 << 20;
    world.config.journal_file_bytes = 256 << 10;
    world.open();
  }
  static TopicSettings keeping(std::int64_t ms, std::int64_t bytes = -1) {
    return {.retention_ms = ms, .retention_bytes = bytes, .derives_segment_ms = true, .derives_segment_bytes = true};
  }
  Partition& log() { return *world.store->find(testing::partition_id(1)); }
  std::int16_t write(std::size_t bytes = 20) {
    const AppendResult result = world.append(log(), {.value_bytes = bytes});
    world.commit();
    if (result.error == 0) written_at[result.base_offset] = world.wall;
    return result.error;
  }
  void pass(std::int64_t seconds_in_all) {
    for (std::int64_t done = 0; done < seconds_in_all; done += 2) world.tick(seconds(2));
  }
  // Of the oldest record that can be read, and of the youngest that cannot.
  std::int64_t oldest_age_ms() { return world.wall.value() - written_at.at(log().log_start()).value(); }
  std::int64_t deleted_age_ms() {
    const auto after = written_at.lower_bound(log().log_start());
    return after == written_at.begin() ? INT64_MAX : world.wall.value() - std::prev(after)->second.value();
  }
  void fill_disk() {
    world.disk.set_capacity(world.disk.used_bytes() + (8 << 20));
    while (write(50'000) == 0) {
    }
    ASSERT_TRUE(world.store->full());
  }
  void restart(const TopicSettings& settings) {
    world.kill();
    world.open();
    log().set_settings(settings);
  }

  testing::StoreWorld world;
  std::map<Offset, WallMillis> written_at;
};

TEST_F(TightRetention, AnEventGoesWithinATenthOfItsRetentionOrAMinute) {
  for (const std::int64_t retention_ms : {std::int64_t{5'000}, std::int64_t{600'000}, hour_ms}) {
    if (written_at.empty()) world.create(1, keeping(retention_ms));
    log().set_settings(keeping(retention_ms));
    const std::int64_t slack_ms = std::max<std::int64_t>(retention_ms / 10, 60'000);
    for (std::int64_t ms = 0; ms < 2 * (retention_ms + slack_ms); ms += 4'000) {
      ASSERT_EQ(write(), 0);
      pass(4);
      const Offset on_disk = log().log().segments().front().info.base;
      if (on_disk < log().end()) {
        ASSERT_LE(world.wall.value() - written_at.at(on_disk).value(), retention_ms + slack_ms);
      }
      if (ms > retention_ms) {
        ASSERT_GT(deleted_age_ms(), retention_ms);
      }
    }
    EXPECT_LT(log().segment_count(), 35U);
  }
}

TEST_F(TightRetention, ItWaitsAWeekAtMostForALake) {
  world.create(1, keeping(hour_ms));
  for (int i = 0; i < 10; ++i) ASSERT_EQ(write(), 0);
  log().log().wait_for_lake(Offset{4});
  for (int days = 0; days < 7; ++days) world.tick(milliseconds(day_ms));
  pass(60);
  EXPECT_EQ(log().log_start(), Offset{4});
  EXPECT_TRUE(log().log().keeps_expired_for_lake());
  world.tick(milliseconds(2 * hour_ms));
  pass(60);
  EXPECT_EQ(log().log_start(), log().end());
  EXPECT_FALSE(log().log().keeps_expired_for_lake());
}

TEST_F(TightRetention, ASegmentSettingOfTheTopicWins) {
  TopicSettings settings = keeping(5'000);
  settings.derives_segment_ms = false;
  world.create(1, settings);
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(write(), 0);
    pass(4);
  }
  EXPECT_EQ(log().log_start(), Offset{0});
}

TEST_F(TightRetention, BytesHoldToATenthWithoutWaitingForMaintenance) {
  constexpr std::uint64_t limit = 1'000'000;
  world.create(1, keeping(-1, limit));
  for (int i = 0; i < 300; ++i) ASSERT_EQ(write(10'000), 0);
  pass(6);
  EXPECT_GE(log().size_bytes(), limit);
  EXPECT_LE(log().size_bytes(), limit + limit / 10);
  EXPECT_EQ(write(900'000), 0) << "a batch may be larger than the derived limit";
}

TEST_F(TightRetention, AShorterRetentionReachesIntoSegmentsOfTheLongerOne) {
  world.create(1, keeping(-1));
  for (int hours = 0; hours < 72; ++hours) {
    ASSERT_EQ(write(20'000), 0);
    world.tick(milliseconds(hour_ms));
  }
  ASSERT_EQ(log().segment_count(), 1U);
  log().set_settings(keeping(day_ms));
  pass(30);
  EXPECT_LE(oldest_age_ms(), day_ms + day_ms / 10);
  EXPECT_GT(deleted_age_ms(), day_ms);
  EXPECT_LT(log().size_bytes(), 30U * 20'000);
  const std::int64_t kept = log().end() - log().log_start();
  restart(keeping(day_ms));
  EXPECT_EQ(testing::read_all(log()), kept);
}

TEST_F(TightRetention, ACrashInTheMiddleOfAWriteDoesNotMakeEarlierRecordsYoung) {
  world.create(1, keeping(day_ms));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(write(), 0);
  pass(6);
  ASSERT_EQ(write(300'000), 0);  // so large that the journal does not hold it
  restart(keeping(day_ms));
  world.tick(milliseconds(day_ms + hour_ms));
  pass(10);
  EXPECT_GE(log().log_start(), Offset{3});
}

TEST_F(TightRetention, ManyPartitionsExpireAFewFilesAtATime) {
  for (int number = 1; number <= 200; ++number) world.create(number, keeping(600'000));
  for (int rolls = 0; rolls < 4; ++rolls) {
    for (Partition* const partition : world.store->all()) ASSERT_EQ(world.append(*partition, {}).error, 0);
    world.commit();
    pass(30);
  }
  world.wall = world.wall + milliseconds(hour_ms);
  for (int steps = 0; steps < 600; ++steps) {
    const std::size_t before = world.disk.files().size();
    world.tick(milliseconds(100));
    ASSERT_LT(before, world.disk.files().size() + 100);
  }
  for (const Partition* const partition : world.store->all()) ASSERT_EQ(partition->size_bytes(), 0U);
}

TEST_F(TightRetention, PartitionsRollAtDifferentTimes) {
  const TopicSettings settings = keeping(7 * day_ms);
  const std::int64_t period_ms = *segment_period_ms(settings), step_ms = period_ms / 100;
  for (std::int64_t from_ms = 0; from_ms < period_ms; from_ms += step_ms) {
    int rolls = 0;
    for (std::int32_t index = 0; index < 10'000; ++index)
      rolls += same_period(settings, {{}, PartitionIndex{index}}, from_ms, from_ms + step_ms) ? 0 : 1;
    ASSERT_LT(rolls, 130);
  }
}

TEST_F(TightRetention, ClosedSegmentsTakeNoMoreSpaceThanTheirRecords) {
  world.create(1, keeping(600'000));
  ASSERT_EQ(write(), 0);
  pass(30);
  const std::uint64_t before = world.disk.used_bytes();
  for (int i = 0; i < 15; ++i) {
    ASSERT_EQ(write(), 0);
    pass(30);
  }
  ASSERT_GE(log().segment_count(), 15U);
  EXPECT_LT(world.disk.used_bytes() - before, 15U * (16 << 10));
}

TEST_F(TightRetention, AFullDiskIsKnownAtTheStartAndAShorterRetentionFreesIt) {
  world.create(1, keeping(-1));
  fill_disk();
  for (int i = 0; i < 5; ++i) restart(keeping(-1));
  EXPECT_TRUE(world.store->full());
  log().set_settings(keeping(1'000));
  pass(10);
  EXPECT_FALSE(world.store->full());
  EXPECT_EQ(write(50'000), 0);
}

TEST_F(TightRetention, FewerBytesFreeAFullDiskThatHoldsOneSegment) {
  world.create(1, keeping(-1));
  fill_disk();
  const Offset end = log().end();
  log().set_settings(keeping(-1, 400'000));
  pass(4);
  for (int steps = 0; steps < 100; ++steps) world.tick(milliseconds(1));
  pass(4);
  EXPECT_FALSE(world.store->full());
  restart(keeping(-1, 400'000));
  EXPECT_EQ(log().end(), end);
  EXPECT_EQ(testing::read_all(log()), 8) << "of 50,000 bytes each";
}

TEST_F(TightRetention, FewerBytesFreeAFullDiskOfWhoseReserveOnlyAQuarterIsLeft) {
  world.create(1, keeping(-1));
  fill_disk();
  log().set_settings(keeping(-1, 1'000));
  world.disk.set_capacity(world.disk.used_bytes() + world.config.free_bytes_min / 4 + 30'000);
  pass(4);
  for (int steps = 0; steps < 100; ++steps) world.tick(milliseconds(1));
  pass(4);
  EXPECT_FALSE(world.store->full());
  EXPECT_EQ(testing::read_all(log()), 1) << "of 50,000 bytes";
}

TEST_F(TightRetention, ACopyThatFitsByItsBytesFreesAFullDiskThoughItTakesWholeBlocks) {
  world.create(1, keeping(-1));
  fill_disk();
  const std::uint64_t batch_bytes = log().size_bytes() / static_cast<std::uint64_t>(log().end().value());
  const auto leave_room = [this](std::uint64_t bytes) {
    world.disk.set_capacity(world.disk.used_bytes() + world.config.free_bytes_min / 4 + bytes);
  };
  log().set_settings(keeping(-1, 400'000));
  leave_room(30'000);  // The segment rolls, but nothing can be copied yet.
  pass(4);
  ASSERT_TRUE(world.store->full());
  leave_room(8 * batch_bytes);
  pass(4);
  for (int steps = 0; steps < 100; ++steps) world.tick(milliseconds(1));
  pass(4);
  EXPECT_FALSE(world.store->full());
  EXPECT_EQ(testing::read_all(log()), 8);
}

TEST_F(TightRetention, FewerBytesFreeAFullDiskThoughWhatStaysIsLargerThanTheReserve) {
  world.create(1, keeping(-1));
  world.disk.set_capacity(48 << 20);
  while (write(500'000) == 0) {
  }
  ASSERT_TRUE(world.store->full());
  log().set_settings(keeping(-1, 30'000'000));
  pass(10);
  EXPECT_FALSE(world.store->full());
  EXPECT_EQ(testing::read_all(log()), 60);
}

class OversizedSegment : public TightRetention {
 protected:
  // One segment fills the disk, as 0.3 or a topic's own segment.bytes leaves it. Retention then keeps half of it.
  void fill_and_halve() {
    world.create(1, {.retention_ms = -1});
    fill_disk();
    ASSERT_EQ(log().segment_count(), 1U);
    log().set_settings(halved());
  }
  static TopicSettings halved() { return keeping(-1, 3'000'000); }
  void expect_freed_and_whole(Offset end) {
    for (int steps = 0; steps < 400 && world.store->full(); ++steps)
      world.tick(milliseconds(steps % 4 == 0 ? 2000 : 1));
    EXPECT_FALSE(world.store->full());
    restart(halved());
    EXPECT_EQ(log().damage(), "");
    EXPECT_EQ(log().end(), end);
    EXPECT_GE(end - log().log_start(), 60) << "of 50,000 bytes each";
    EXPECT_EQ(testing::read_all(log()), end - log().log_start());
  }
};

TEST_F(OversizedSegment, IsFreedThoughWhatStaysIsLargerThanTheReserve) {
  fill_and_halve();
  expect_freed_and_whole(log().end());
}

class SplitUnderPowerCut : public OversizedSegment, public ::testing::WithParamInterface<int> {};

TEST_P(SplitUnderPowerCut, LosesNothingAndContinues) {
  fill_and_halve();
  const Offset end = log().end();
  int operations = 0;
  world.disk.on_operation([&](std::string_view, std::string_view) {
    if (++operations == GetParam()) world.disk.freeze();
  });
  for (int steps = 0; steps < 400 && operations < GetParam(); ++steps)
    world.tick(milliseconds(steps % 4 == 0 ? 2000 : 1));
  ASSERT_GE(operations, GetParam());
  world.disk.on_operation({});
  world.power_cut(GetParam() % 2 == 0 ? testing::Survival::mixed : testing::Survival::nothing);
  world.open();
  log().set_settings(halved());
  expect_freed_and_whole(end);
}
INSTANTIATE_TEST_SUITE_P(AtEffect, SplitUnderPowerCut, ::testing::Range(1, 117, 3));

TEST_F(TightRetention, AShorterRetentionHoldsToAMinuteInsideASegmentOfTheLongerOne) {
  world.create(1, keeping(7 * day_ms));
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(write(), 0);
    world.tick(seconds(10));
  }
  log().set_settings(keeping(600'000));
  pass(32);
  EXPECT_LE(oldest_age_ms(), 660'000);
  EXPECT_GT(deleted_age_ms(), 600'000);
}

TEST_F(TightRetention, ADiskThatAnotherProgramFillsIsNoticedWithoutAWrite) {
  world.create(1, keeping(-1));
  world.commit();
  EXPECT_GT(world.store->metrics().free_bytes.value(), 0);
  world.disk.set_capacity(world.disk.used_bytes());
  ASSERT_LE(world.store->deadline(), world.now + seconds(2));
  pass(2);
  EXPECT_TRUE(world.store->full());
}

TEST_F(TightRetention, TheForecastKnowsWhereRetentionStopsTheGrowth) {
  world.create(1, keeping(-1));
  for (int hours = 0; hours < 48; ++hours) {
    ASSERT_EQ(write(100'000), 0);
    world.tick(milliseconds(hour_ms));
  }
  world.disk.set_capacity(world.disk.used_bytes() + world.config.free_bytes_min + std::uint64_t{10} * 2'400'000);
  const auto left = world.store->time_until_full(world.wall);
  ASSERT_TRUE(left);
  EXPECT_NEAR(static_cast<double>(to_millis(*left)) / day_ms, 10, 0.5);
  log().set_settings(keeping(7 * day_ms));
  EXPECT_FALSE(world.store->time_until_full(world.wall));
}

TEST(ReserveDisk, GivesItsSpaceToWritesOnceAnotherProgramHasFilledTheDisk) {
  testing::SimDisk files;
  disklog::ReserveDisk disk(files, 2 << 20);
  ASSERT_TRUE(disk.lock("lock"));
  files.set_capacity(files.used_bytes());
  EXPECT_EQ(*disk.free_bytes(), 1U << 20);
  EXPECT_TRUE(disklog::write_file(disk, "manifest", Buffer(300'000)));
  EXPECT_LT(*files.free_bytes(), 100'000U) << "the rest stays held";
  EXPECT_EQ(disklog::write_file(disk, "large", Buffer(1 << 20)).error().code, Code::full);
  files.set_capacity(files.used_bytes() + (10 << 20));
  const std::uint64_t all = *disk.free_bytes();
  EXPECT_EQ(*files.free_bytes(), all - (1 << 20)) << "it is taken again";
  EXPECT_EQ(files.contents("reserve")->size(), 0U);
}

TEST(ReserveDisk, LosesLittleToAProgramThatTakesEveryFreeByte) {
  testing::SimDisk files;
  const auto take_the_rest = [&] { files.set_capacity(files.used_bytes()); };
  for (int start = 0; start < 20; ++start) {
    disklog::ReserveDisk disk(files, 32 << 20);
    ASSERT_TRUE(disk.lock("lock"));
    take_the_rest();
    EXPECT_GT(*disk.free_bytes(), 12U << 20) << start;
    ASSERT_TRUE(disklog::write_file(disk, fmt::format("manifest{}", start), Buffer(1'000)));
    take_the_rest();
    files.kill();
  }
}

}  // namespace
}  // namespace edgelog::broker
