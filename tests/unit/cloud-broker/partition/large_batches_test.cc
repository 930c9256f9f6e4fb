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

}  // namespace
}  // namespace edgelog::broker
