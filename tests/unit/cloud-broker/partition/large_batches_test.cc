#include <gtest/gtest.h>

#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

TEST(LargeBatches, OtherPartitionsCommitFirstAndWaitersWaitForAll) {
  testing::StoreWorld world;
  world.config.large_batch_bytes = 10'000;
  world.open();
  Partition &large = world.create(1), &small = world.create(2);
  world.commit();
  ASSERT_EQ(world.append(large, {.value_bytes = 100'000}).error, 0);
  ASSERT_EQ(world.append(small, {}).error, 0);
  Offset flushed_when_told{-1};
  world.store->when_durable([&] { flushed_when_told = large.flushed(); });
  world.store->end_of_turn();
  EXPECT_EQ(small.written(), Offset{1});
  EXPECT_EQ(large.written(), Offset{0});
  world.commit();
  EXPECT_EQ(flushed_when_told, Offset{1});
  world.power_cut(testing::Survival::nothing);
  world.open();
  EXPECT_EQ(testing::read_all(*world.store->find(testing::partition_id(1))), 1);
}

TEST(LargeBatches, ThatArriveFasterThanTheirSlicesAreSyncedAreNotRefused) {
  testing::StoreWorld world;
  world.config.large_batch_bytes = 10'000;
  world.config.pending_bytes_max = 500'000;
  world.open();
  Partition& large = world.create(1);
  world.commit();
  for (int batch = 0; batch < 30; ++batch) {
    ASSERT_EQ(world.append(large, {.value_bytes = 50'000}).error, 0) << batch;
    world.store->end_of_turn();
    world.disk.complete();
  }
  world.commit();
  world.power_cut(testing::Survival::nothing);
  world.open();
  EXPECT_EQ(testing::read_all(*world.store->find(testing::partition_id(1))), 30);
}

}  // namespace
}  // namespace edgelog::broker
