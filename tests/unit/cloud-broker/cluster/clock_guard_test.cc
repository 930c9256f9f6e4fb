// A store whose time of day comes through the guard, on a machine whose clock is set by hand.
#include "cloud-broker/cluster/clock_guard.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "cloud-broker/cluster/clock_file.h"
#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "tests/support/store_world.h"

namespace edgelog::broker::cluster {
namespace {

class ClockGuardTest : public ::testing::Test {
 protected:
  static constexpr Duration hours(std::int64_t count) { return seconds(count * 3600); }
  static constexpr Duration days(std::int64_t count) { return hours(count * 24); }

  void start(const TopicSettings& settings = {}) {
    guard.emplace(*file.load());
    world.config.clock_jumps = &guard->history().jumps;
    world.wall = guard->read(world.now, clock);
    world.open();
    if (world.store->find(testing::partition_id(1)) == nullptr) world.create(1);
    partition().set_settings(settings);
  }
  void stop() {
    file.store(guard->history());
    world.close();
  }
  void set_clock(WallMillis to) { world.wall = guard->read(world.now, clock = to); }
  void pass(Duration time) {
    constexpr int steps = 12;
    for (int i = 0; i < steps; ++i) {
      world.now = world.now + Duration{time.value() / steps};
      set_clock(clock + Duration{time.value() / steps});
      world.tick({});
    }
  }
  void write(const testing::BatchSpec& spec = {}) {
    ASSERT_EQ(world.append(partition(), spec).error, 0);
    world.commit();
  }
  Partition& partition() { return *world.store->find(testing::partition_id(1)); }
  std::int64_t kept() { return partition().end() - partition().log_start(); }
  bool says(const char* words) { return guard->take_news().value_or("").find(words) != std::string::npos; }

  testing::StoreWorld world;
  ClockFile file{world.disk};
  WallMillis clock{1'800'000'000'000};  // 2027
  std::optional<ClockGuard> guard;
};

TEST_F(ClockGuardTest, RecordsOnBothSidesOfAJumpStayForTheirRetention) {
  start({.segment_ms = 3'600'000});
  write();
  pass(days(3));
  set_clock(clock + days(3650));
  EXPECT_TRUE(says("jumped 3650 days ahead"));
  pass(hours(2));
  write();
  stop();
  start();
  pass(days(3));
  EXPECT_EQ(kept(), 2);
  pass(days(2));
  EXPECT_EQ(kept(), 1);
  pass(days(3));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, AStopOfUpToADayCountsOnceTheClockIsSynchronised) {
  const TopicSettings settings{.retention_ms = to_millis(hours(10))};
  start(settings);
  write();
  stop();
  clock = clock + hours(14);
  start(settings);
  pass(seconds(600));
  EXPECT_EQ(kept(), 1);
  EXPECT_EQ(partition().overdue(world.wall), 1);
  guard->synchronised();
  pass(seconds(600));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, AMachineWithoutAClockIsJudgedByTheStepThatSynchronisesIt) {
  const TopicSettings settings{.retention_ms = to_millis(hours(10))};
  for (const auto& [step, left] : {std::pair{hours(14), 0}, std::pair{days(7), 1}}) {
    start(settings);
    write();
    stop();
    start(settings);
    set_clock(clock + step);
    guard->synchronised();
    pass(seconds(600));
    EXPECT_EQ(kept(), left);
    stop();
  }
}

TEST_F(ClockGuardTest, TheTimeSinceABackupNeverCountsByItself) {
  const TopicSettings settings{.retention_ms = 600'000};
  start(settings);
  write();
  stop();
  ASSERT_TRUE(world.disk.remove("clock"));
  clock = clock + seconds(1800);
  start(settings);
  guard->opened({true, world.store->newest_append()});
  guard->synchronised();
  pass(seconds(120));
  EXPECT_EQ(partition().overdue(world.wall), 1);
  EXPECT_TRUE(guard->count_except({}));
  pass(seconds(60));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, ABrokerOfAClusterSkipsTheTimeThatItCannotJudge) {
  const auto counted = [&](const ClockGuard& of, WallMillis since, WallMillis until) {
    return without_jumps(&of.history().jumps, since, until).value() - since.value();
  };
  ClockGuard unset(ClockHistory{clock, {}}, ClockGuard::Mode::cluster);
  unset.read(world.now, WallMillis{0});
  EXPECT_EQ(counted(unset, clock, clock + days(30)), 0);
  unset.read(world.now, clock + days(30));
  EXPECT_EQ(counted(unset, clock, clock + days(31)), to_millis(days(1)));

  ClockGuard empty(std::nullopt, ClockGuard::Mode::cluster);
  empty.read(world.now, clock);
  empty.opened({});
  empty.read(world.now, clock + days(30));
  empty.count_except(unset.history().jumps.skipped);
  EXPECT_EQ(empty.history().jumps.skipped, unset.history().jumps.skipped);
}

TEST_F(ClockGuardTest, AMonthOffDoesNotCountButAShortStopDoes) {
  const TopicSettings settings{.retention_ms = to_millis(hours(1))};
  start(settings);
  write();
  stop();
  clock = clock + days(30);
  start(settings);
  EXPECT_TRUE(says("off for 30 days"));
  EXPECT_EQ(world.wall, clock);
  pass(seconds(1200));
  EXPECT_EQ(kept(), 1);
  stop();
  clock = clock + seconds(2400);
  start(settings);
  EXPECT_FALSE(guard->take_news());
  pass(seconds(600));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, BootsIn1970NeitherDeleteNorRenewRecords) {
  start();
  write();
  for (int boot = 1; boot <= 4; ++boot) {
    pass(days(2));
    EXPECT_EQ(kept(), boot < 4 ? 1 : 0);
    const WallMillis before = clock;
    stop();
    clock = WallMillis{9'000};
    start();
    EXPECT_TRUE(says("behind the last time"));
    pass(seconds(120));
    EXPECT_EQ(world.wall, before + seconds(120));
    set_clock(before + seconds(300));
    EXPECT_EQ(world.wall, clock);
  }
}

TEST_F(ClockGuardTest, WhatANewBrokerTookIn1970IsNotOldOnceTheClockIsSet) {
  const WallMillis today = std::exchange(clock, WallMillis{9'000});
  start();
  write();
  set_clock(today);
  pass(days(6));
  EXPECT_EQ(kept(), 1);
  pass(days(2));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, ASecondBootIn1970IsNoCorrection) {
  const WallMillis today = std::exchange(clock, WallMillis{9'000});
  start();
  set_clock(today);
  stop();
  clock = WallMillis{9'000};
  start();
  EXPECT_EQ(world.wall, today);
}

TEST_F(ClockGuardTest, WhatWasWrittenInTheFutureExpiresAfterTheCorrection) {
  start();
  set_clock(clock + days(3650));
  write();
  set_clock(clock + days(-3650));
  EXPECT_TRUE(says("went back by 3650 days"));
  EXPECT_EQ(world.wall, clock);
  pass(days(6));
  EXPECT_EQ(kept(), 1);
  pass(days(3));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, AClockThatStaysBehindIsFollowedAndMayStillBeCorrected) {
  start();
  write();
  set_clock(clock + days(-400));
  pass(hours(2));
  EXPECT_EQ(world.wall, clock);
  set_clock(clock + days(400));
  pass(days(6));
  EXPECT_EQ(kept(), 1);
  pass(days(2));
  EXPECT_EQ(kept(), 0);
}

TEST_F(ClockGuardTest, AClockThatWasBehindLeavesNoOldStampsThatOnlyTheHistoryExplains) {
  start();
  write();
  set_clock(clock + days(-400));
  pass(hours(2));
  set_clock(clock + days(400));
  stop();
  ASSERT_TRUE(world.disk.remove("clock"));  // as when the broker joins a cluster
  start();
  pass(days(1));
  EXPECT_EQ(kept(), 1);
}

TEST_F(ClockGuardTest, AJumpForgetsNoProducer) {
  const testing::BatchSpec batch{.producer = ProducerId{7}, .epoch = 0, .sequence = 0};
  start();
  write(batch);
  set_clock(clock + days(100));
  pass(hours(1));
  EXPECT_TRUE(world.append(partition(), batch).duplicate);
}

TEST_F(ClockGuardTest, AJumpRemovesNoTombstone) {
  start({.cleanup_delete = false, .cleanup_compact = true, .segment_ms = 1, .min_cleanable_dirty_percent = 0});
  record::BatchBuilder builder;
  builder.reset();
  builder.append(1000, as_bytes("gone"), std::nullopt);
  record::Compressor compressor;
  Buffer tombstone = builder.finish({}, compressor);
  ASSERT_EQ(partition().append(tombstone, Appender::client, world.wall).error, 0);
  const auto has_it_after = [&](Duration time) {
    for (const Duration pause : {time, hours(1)}) {
      write({.key = "other"});
      pass(pause);
    }
    const auto read = partition().read(Offset{0}, 1 << 20, true, partition().committed());
    const auto first = *record::parse_header(read.batches);
    return first.base_offset == Offset{0} && first.count == 1;
  };
  EXPECT_TRUE(has_it_after(hours(1)));
  set_clock(clock + days(100));
  EXPECT_TRUE(has_it_after(hours(1)));
  EXPECT_FALSE(has_it_after(days(1)));
}

TEST_F(ClockGuardTest, TheNumberOfJumpsIsBounded) {
  start();
  for (std::size_t i = 0; i < 2 * ClockGuard::jumps_max; ++i) set_clock(clock + hours(1));
  stop();
  EXPECT_EQ((*file.load())->jumps.skipped.size(), ClockGuard::jumps_max);
}

TEST_F(ClockGuardTest, ReadsTheFirstFormatAndRefusesDamage) {
  const auto load = [&](std::string_view text) {
    EXPECT_TRUE(world.disk.remove("clock"));
    world.disk.close(*disklog::write_file(world.disk, "clock", as_bytes(text)));
    return file.load();
  };
  const auto history = load("edgelog clock 1\n90\n10 20\n30 40\n");
  ASSERT_TRUE(history);
  EXPECT_EQ(without_jumps(&(*history)->jumps, WallMillis{15}, (*history)->last), WallMillis{75});
  for (const char* text : {"", "edgelog clock 2\n90\n", "edgelog clock 1\n90\n10", "edgelog clock 1\n90\n20 10\n"})
    EXPECT_FALSE(load(text)) << text;
}

}  // namespace
}  // namespace edgelog::broker::cluster
