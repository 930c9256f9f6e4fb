// The metadata log of a broker in a cluster that keeps no replicas. Its store commits whatever is flushed.
#include "cloud-broker/server/metadata_log.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

class ReplicatedMetadata : public ::testing::Test {
 protected:
  void SetUp() override {
    world.open();
    metadata.emplace(
        *world.store, waits, log, controller, world.random, [this](const Topic&) { ++removals; },
        [](const std::string&) { return Remains::nothing; });
    metadata->join({.keeps = [](const Topic&, PartitionIndex) { return false; }});
    ASSERT_TRUE(metadata->start(world.wall));
    metadata->lead(true);
  }
  void append(MetadataDecision decision) {
    ASSERT_EQ(decision.error, wire::ErrorCode::none);
    metadata->perform(std::move(decision), world.wall, [](wire::ErrorCode, const std::string&) {});
  }
  void commit(MetadataDecision decision) {
    append(std::move(decision));
    world.commit();
    waits.advanced(metadata->partition());
    metadata->end_of_turn(world.wall);
  }
  void depose() {
    waits.deposed(metadata->partition().id());
    metadata->lead(false);
    metadata->end_of_turn(world.wall);
  }
  MetadataDecision creation() { return controller.create({"doors", 1}, metadata->fresh_id()); }

  testing::StoreWorld world;
  CommitWaits waits;
  InternalLog log;
  Controller controller{{}};
  std::optional<MetadataLog> metadata;
  int removals = 0;
};

// Each removal erases the offsets that groups have committed for that name.
TEST_F(ReplicatedMetadata, ADeposedControllerDoesNotRepeatADeletion) {
  commit(creation());
  commit(controller.remove("doors"));
  commit(creation());
  ASSERT_EQ(removals, 1);
  depose();
  EXPECT_EQ(removals, 1);
  EXPECT_NE(controller.find("doors"), nullptr);
}

TEST_F(ReplicatedMetadata, ADeletionThatIsCommittedAfterTheControllerWasDeposedHappensOnce) {
  commit(creation());
  append(controller.remove("doors"));
  depose();
  EXPECT_EQ(removals, 0);
  world.commit();
  metadata->advanced();
  metadata->end_of_turn(world.wall);
  EXPECT_EQ(removals, 1);
  metadata->lead(true);
  depose();
  EXPECT_EQ(removals, 1);
}

}  // namespace
}  // namespace edgelog::broker
