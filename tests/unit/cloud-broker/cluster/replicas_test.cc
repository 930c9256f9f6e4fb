#include "cloud-broker/cluster/replicas.h"

#include <gtest/gtest.h>

#include "tests/support/store_world.h"

namespace edgelog::broker::cluster {
namespace {

// It had not yet copied all that it lacked. What is committed in what it held does not bind the copy that follows.
TEST(Replicas, ACopyThatTurnsOutToBeDamagedBeginsAgain) {
  testing::StoreWorld world;
  world.config.replicated = true;
  world.open();
  Partition& partition = world.create(1);
  const std::vector<NodeId> three{NodeId{1}, NodeId{2}, NodeId{3}};
  partition.begin_epoch(LeaderEpoch{1}, three);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(world.append(partition, {}).error, 0);
  partition.note_vote(LeaderEpoch{1}, observer);
  world.commit();
  partition.commit(Offset{4});

  Replicas replicas(*world.store, NodeId{1}, 1,
                    {[](NodeId, const VotesRequest&) {}, [](std::span<Partition* const>) {},
                     [](const PartitionId&, Replica&) {}, [] {}});
  replicas.open(world.now, partition, three);
  Replica& copy = *replicas.find(partition.id());
  ASSERT_TRUE(copy.core.observes());
  EXPECT_EQ(copy.core.committed(), Offset{4});

  for (const std::string& name : world.disk.files())
    if (name.ends_with(".log")) world.disk.flip_bit(name, 100, 1);
  EXPECT_NE(partition.read(Offset{0}, 1'000, true, Offset{4}).error, 0);
  replicas.end_of_turn(world.now);
  world.store->restart(partition.id(), Offset{0}, [&] { replicas.truncated(*replicas.find(partition.id())); });
  world.commit();
  EXPECT_EQ(partition.damage(), "");
  EXPECT_EQ(replicas.find(partition.id())->core.log().end, Offset{0});
  EXPECT_TRUE(replicas.find(partition.id())->core.observes());
}

// Without them, brokers 2 and 3 would truncate back to a marker in which they are a majority.
TEST(Replicas, ALoneVoterKeepsTheMarkersThatRemovedTheOthers) {
  testing::StoreWorld world;
  world.config.replicated = true;
  world.open();
  Partition& partition = world.create(1);
  partition.begin_epoch(LeaderEpoch{1}, {NodeId{1}, NodeId{2}, NodeId{3}});
  EXPECT_EQ(world.append(partition, {}).error, 0);
  partition.begin_epoch(LeaderEpoch{2}, {NodeId{1}, NodeId{2}});
  partition.begin_epoch(LeaderEpoch{3}, {NodeId{1}});
  partition.begin_epoch(LeaderEpoch{4}, {NodeId{1}});
  EXPECT_EQ(partition.end_offset_for_epoch(LeaderEpoch{3}).epoch, LeaderEpoch{2});
}

// The other brokers found its data to be old just then. What a new leader sends must wait (K5).
TEST(Replicas, AnObserverIsStillBeingTruncated) {
  testing::StoreWorld world;
  world.config.replicated = true;
  world.open();
  Partition& partition = world.create(1);
  const std::vector<NodeId> three{NodeId{1}, NodeId{2}, NodeId{3}};
  partition.begin_epoch(LeaderEpoch{1}, three);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(world.append(partition, {}).error, 0);
  world.commit();

  Replicas replicas(*world.store, NodeId{1}, 1,
                    {[](NodeId, const VotesRequest&) {}, [](std::span<Partition* const>) {},
                     [](const PartitionId&, Replica&) {}, [] {}});
  replicas.open(world.now, partition, three);
  replicas.find(partition.id())->begin_truncation();
  world.store->truncate(partition.id(), {LeaderEpoch{1}, Offset{2}},
                        [&] { replicas.truncated(*replicas.find(partition.id())); });
  replicas.observe(world.now, partition.id());
  EXPECT_TRUE(replicas.find(partition.id())->truncating());
  world.commit();
  EXPECT_FALSE(replicas.find(partition.id())->truncating());
  EXPECT_EQ(replicas.find(partition.id())->core.log().end, Offset{2});
}

// The truncation waits for what the log still writes, and nothing may come between (K5): it would be cut off too.
TEST(Replicas, WhoIsElectedWhileItWaitsToBeTruncatedTakesNoWrites) {
  testing::StoreWorld world;
  world.config.replicated = true;
  world.open();
  Partition& partition = world.create(1);
  const std::vector<NodeId> three{NodeId{1}, NodeId{2}, NodeId{3}};
  partition.begin_epoch(LeaderEpoch{1}, three);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(world.append(partition, {}).error, 0);
  world.commit();
  Replicas replicas(*world.store, NodeId{1}, 1,
                    {[](NodeId, const VotesRequest&) {}, [](std::span<Partition* const>) {},
                     [](const PartitionId&, Replica&) {}, [] {}});
  replicas.open(world.now, partition, three);
  Replica& replica = *replicas.find(partition.id());

  EXPECT_EQ(world.append(partition, {}).error, 0);
  replica.begin_truncation();
  world.store->truncate(partition.id(), {LeaderEpoch{1}, Offset{2}}, [&] { replicas.truncated(replica); });
  replicas.heard(world.now, NodeId{2});
  replicas.wake(world.now);
  for (const raft::Kind kind : {raft::Kind::pre_granted, raft::Kind::granted})
    replicas.receive(world.now, NodeId{2}, {{{partition.id(), {kind, LeaderEpoch{2}, {}, NodeId{-1}}}}});
  ASSERT_TRUE(replica.core.leads());
  EXPECT_NE(world.append(partition, {}).error, 0);

  world.commit();
  EXPECT_EQ(partition.position(), (LogPosition{LeaderEpoch{2}, Offset{2}}));
  EXPECT_EQ(world.append(partition, {}).error, 0);
}

}  // namespace
}  // namespace edgelog::broker::cluster
