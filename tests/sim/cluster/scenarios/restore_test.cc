// Brokers whose data is gone, or old.
#include "tests/sim/cluster/scenarios/three_brokers.h"
#include "tests/support/batches.h"

namespace edgelog::sim::cluster {
namespace {

using edgelog::broker::Leading;
using edgelog::broker::Partition;

Node& leader_of(ThreeBrokers& cluster, const PartitionId& id) {
  for (int each = 0; each < brokers; ++each)
    if (cluster.at(each).running() && cluster.at(each).cluster().leading(id) == Leading::yes) return cluster.at(each);
  ADD_FAILURE() << "nobody leads";
  return cluster.at(0);
}

// It asked its leader for the producers again and again, as fast as the network took it, since it could not write them
// down.
TEST(Restore, AFullDiskIsNotTriedWithoutAPause) {
  ThreeBrokers cluster;
  cluster.create_topic("events", 1);
  const PartitionId id = cluster.at(0).shard().store().all().back()->id();
  Buffer batch = testing::make_batch({.producer = ProducerId{7}, .epoch = 0, .sequence = 0});
  Partition& log = *leader_of(cluster, id).shard().store().find(id);
  ASSERT_EQ(log.append(batch, edgelog::broker::Appender::client, WallMillis{1'700'000'000'000}).error, 0);
  cluster.pass(seconds(1));
  Node& empty = cluster.at((leader_of(cluster, id).machine() + 1) % brokers);
  const std::uint64_t before = cluster.net().messages;
  cluster.pass(seconds(10));
  const std::uint64_t quiet = cluster.net().messages - before;

  empty.kill(false);
  empty.lose_disk();
  empty.start();
  const auto has_all = [&] {
    const Partition* const copy = empty.shard().store().find(id);
    return copy != nullptr && copy->flushed() == Offset{1};
  };
  for (int turns = 0; turns < 1'000'000 && !has_all(); ++turns) cluster.pass(microseconds(10));
  ASSERT_TRUE(has_all());
  ASSERT_TRUE(empty.disk().truncate(*empty.disk().open("reserve", port::OpenMode::existing), 0));
  empty.fill_disk(0);
  cluster.pass(seconds(5));
  ASSERT_TRUE(empty.cluster().observes());
  const std::uint64_t full = cluster.net().messages;
  cluster.pass(seconds(10));
  EXPECT_LT(cluster.net().messages - full, quiet + 300);  // reports of lag, and one attempt a second

  empty.empty_disk();
  cluster.pass(seconds(10));
  EXPECT_FALSE(empty.cluster().observes());
}

void replace(ThreeBrokers& cluster, int number) {
  Node& node = cluster.at(number);
  node.kill(false);
  node.lose_disk();
  node.start();
  cluster.pass(seconds(5));
  ASSERT_FALSE(node.cluster().observes()) << number;
}

// It took the others for outdated, since their directories were new to it, and told them nothing; nor did they.
TEST(Restore, ADiskThatIsOlderThanBothOthersIsRecognised) {
  ThreeBrokers cluster;
  cluster.create_topic("events", 1);
  for (const int number : {2, 0, 1}) replace(cluster, number);
  for (const int number : {0, 1}) {
    cluster.at(number).kill(false);
    cluster.at(number).start();
    cluster.pass(seconds(5));
  }
  Node& old = cluster.at(2);
  old.kill(false);
  ASSERT_TRUE(old.return_disk());
  old.start();
  cluster.pass(seconds(15));
  EXPECT_FALSE(old.cluster().alone());
  EXPECT_FALSE(old.cluster().observes());
  EXPECT_EQ(old.cluster().members().size(), 3u);
  for (const int number : {0, 1}) EXPECT_EQ(cluster.at(number).cluster().members().size(), 3u);
}

}  // namespace
}  // namespace edgelog::sim::cluster
