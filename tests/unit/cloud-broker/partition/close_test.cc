#include <gtest/gtest.h>

#include "cloud-broker/partition/partition_log.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

// A start after a clean stop does not read the journal, so it would not know why the segments are gone.
TEST(Close, AChangeDuringTheLastCheckpointDeletesNoFileThatTheManifestNames) {
  for (int syncs = 0; syncs < 12; ++syncs) {
    SCOPED_TRACE(syncs);
    testing::StoreWorld world;
    world.open();
    TopicSettings settings;
    settings.segment_bytes = 2000;
    Partition& partition = world.create(1, settings);
    for (int i = 0; i < 20; ++i) {
      ASSERT_EQ(world.append(partition, {.value_bytes = 500}).error, 0);
      world.commit();
    }
    world.idle_checkpoint();
    bool closed = false;
    world.store->close([&](const Status& status) { closed = static_cast<bool>(status); });
    for (int i = 0; i < syncs; ++i) world.disk.complete();
    ASSERT_TRUE(partition.delete_records(Offset{10}));
    world.commit();
    ASSERT_TRUE(closed);
    world.kill();
    world.open();
    Partition& reopened = *world.store->find(testing::partition_id(1));
    EXPECT_EQ(testing::read_all(reopened), Offset{20} - reopened.log_start());
    ASSERT_EQ(reopened.damage(), "");
  }
}

}  // namespace
}  // namespace edgelog::broker
