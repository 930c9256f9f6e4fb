// What a store does, and leaves undone, while its disk is full.
#include <gtest/gtest.h>

#include "cloud-broker/partition/partition_log.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

using testing::partition_id;
using testing::StoreWorld;

TEST(Store, FullDiskRefusesAndGoesOn) {
  StoreWorld world;
  world.config.free_bytes_min = 1 << 20;
  world.config.journal_file_bytes = 64 << 10;
  world.disk.set_capacity(4 << 20);
  world.open();
  Partition& p = world.create(1, {.segment_bytes = 200'000});
  int taken = 0, refused = 0;
  for (int i = 0; i < 200; ++i) {
    world.append(p, {.value_bytes = 50'000}).error == 0 ? ++taken : ++refused;
    world.commit();
  }
  EXPECT_GT(taken, 10);
  EXPECT_GT(refused, 10);
  EXPECT_TRUE(world.store->full());
  EXPECT_FALSE(world.fatal);
  EXPECT_EQ(p.committed(), Offset{taken});
  p.set_settings({.retention_bytes = 400'000, .segment_bytes = 200'000});
  for (int i = 0; i < 4; ++i) world.tick(seconds(40));
  EXPECT_FALSE(world.store->full());
  EXPECT_EQ(world.append(p, {.value_bytes = 50'000}).error, 0);
  world.commit();
  EXPECT_EQ(p.committed(), Offset{taken + 1});
}

TEST(Store, AFullDiskTakesNoRecordThatWouldFitItsSegment) {
  StoreWorld world;
  world.config.free_bytes_min = 1 << 20;
  world.open();
  Partition& p = world.create(1);
  ASSERT_EQ(world.append(p, {.value_bytes = 100}).error, 0);
  world.commit();
  world.disk.set_capacity(world.disk.used_bytes() + (512 << 10));
  world.tick(seconds(40));
  EXPECT_NE(world.append(p, {.value_bytes = 100}).error, 0);
  world.disk.set_capacity(std::uint64_t{1} << 40);
  EXPECT_EQ(world.append(p, {.value_bytes = 100}).error, 0);
}

TEST(Store, FilesThatCanBeRebuiltLeaveTheReserveAlone) {
  StoreWorld world;
  world.config.free_bytes_min = 1 << 20;
  world.open();
  Partition& p = world.create(1);
  for (int segment = 0; segment < 20; ++segment) {
    if (segment > 0) std::ignore = p.log().roll(world.wall.value());
    ASSERT_EQ(world.append(p, {.value_bytes = 100}).error, 0);
    world.commit();
  }
  world.idle_checkpoint();
  world.kill();
  const auto files_ending = [&](std::string_view ending) {
    std::vector<std::string> found = world.disk.files();
    std::erase_if(found, [&](const std::string& path) { return !path.ends_with(ending); });
    return found;
  };
  ASSERT_EQ(files_ending(".index").size(), 19U);
  for (const std::string& path : files_ending(".index")) world.disk.lose_file(path);

  world.open();
  Partition& reopened = *world.store->find(partition_id(1));
  ASSERT_EQ(world.append(reopened, {.value_bytes = 100}).error, 0);
  world.commit();
  world.disk.set_capacity(world.disk.used_bytes() + (512 << 10));
  EXPECT_EQ(testing::read_all(reopened), 21);
  world.close();
  EXPECT_EQ(files_ending(".index").size(), 0U);
  EXPECT_EQ(files_ending(disklog::snapshot_name(Offset{21})).size(), 0U);

  world.disk.set_capacity(std::uint64_t{1} << 40);
  world.open();
  EXPECT_EQ(testing::read_all(*world.store->find(partition_id(1))), 21);
  EXPECT_GE(files_ending(".index").size(), 19U);
}

}  // namespace
}  // namespace edgelog::broker
