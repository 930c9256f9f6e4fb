// Disks and links that are slow or hang. All times are simulated.
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

class Slowness : public OnePartition {
 protected:
  void SetUp() override { create(); }
  void append_at(Node* node) {
    Buffer batch = testing::make_batch({});
    ASSERT_EQ(log(node).append(batch, edgelog::broker::Appender::client, WallMillis{1'700'000'000'000}).error, 0);
  }
  void delay_syncs(Duration delay) {
    for (Node* const node : {first, second, third}) node->weather.sync_delay = delay;
  }
  void cut_link() {
    cluster.net().cut(first->machine(), second->machine());
    cluster.net().cut(second->machine(), first->machine());
  }
};

TEST_F(Slowness, ALeaderWhoseDiskHangsResignsWithinFiveSeconds) {
  first->weather.hung = true;
  append_at(first);
  cluster.pass(seconds(5));
  EXPECT_EQ(ThreeBrokers::led_by(*first), 0);
  write(1);
  cluster.pass(seconds(20));
  EXPECT_EQ(ThreeBrokers::led_by(*first), 0);
  first->weather.hung = false;
  cluster.pass(seconds(5));
  EXPECT_EQ(leader(), first);
  expect_whole({first, second, third}, 2);
}

TEST_F(Slowness, AnElectionEndsOnSlowDisks) {
  delay_syncs(milliseconds(300));
  write(5);
  first->kill(false);
  cluster.pass(seconds(4));
  write(1);
}

TEST_F(Slowness, AnElectionEndsOnDisksThatBecameSlowUnnoticed) {
  delay_syncs(milliseconds(1500));
  first->kill(false);
  cluster.pass(seconds(30));
  EXPECT_NO_THROW(leader());
}

TEST_F(Slowness, AnAnswerMayTakeLongerThanTheTimeoutWhileItArrives) {
  cluster.net().bytes_per_second = 2'500;
  testing::BatchSpec spec;
  spec.value_bytes = 20'000;
  produce(spec);
  cluster.pass(seconds(8));
  expect_whole({first, second, third}, 1);
}

TEST_F(Slowness, TheBrokerThatReachesBothOthersLeads) {
  cut_link();
  cluster.pass(seconds(5));
  const LeaderEpoch epoch = log(third).term();
  cluster.pass(seconds(30));
  EXPECT_EQ(log(third).term(), epoch);
  for (Node* const node : {first, second, third}) {
    EXPECT_EQ(describe(*node).partitions.at(0).leader_id, third->id());
    EXPECT_EQ(node->cluster().members().size(), 3U);
  }
  write(1);
  expect_whole({first, second, third}, 1);
}

TEST_F(Slowness, ALeaderBehindABrokenLinkIsStillNamed) {
  cluster.move(topic, {first->id()});
  cluster.pass(seconds(5));
  cut_link();
  cluster.pass(seconds(5));
  EXPECT_EQ(describe(*second).partitions.at(0).leader_id, first->id());
}

TEST_F(Slowness, AHandoverThatStallsDoesNotHoldOtherRequests) {
  first->kill(false);
  cluster.pass(seconds(1));
  first->start();
  cluster.pass(seconds(2));
  Node* const stand_in = leader();
  first->weather.hung = true;
  append_at(stand_in);
  stand_in->cluster().prefer({id});
  ASSERT_FALSE(stand_in->cluster().certain());
  cluster.pass(milliseconds(110));
  EXPECT_TRUE(stand_in->cluster().certain());
  EXPECT_EQ(send(stand_in, {}).topics.at(0).partitions.at(0).error_code, wire::ErrorCode::not_leader_or_follower);
  cluster.pass(seconds(1));
  EXPECT_EQ(leader(), stand_in);
  write(1);
}

}  // namespace

}  // namespace edgelog::sim::cluster
