// Operators' mistakes, lost disks and backups.
#include "cloud-broker/cluster/survivor.h"
#include "cloud-broker/partition/partition_log.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

class Mistakes : public OnePartition {
 protected:
  using Store = edgelog::broker::Store;
  static Result<std::unique_ptr<Store>> open_stopped(Node* node, bool replicated) {
    edgelog::broker::StoreConfig config;
    config.node = node->id();
    config.replicated = replicated;
    return Store::open(node->disk(), config, {}, {});
  }
  static void change_offline(Node* node, const std::function<void(Store&)>& change) {
    node->kill(false);
    {
      auto store = open_stopped(node, true);
      change(**store);
      (*store)->close([](const Status& closed) { EXPECT_TRUE(closed); });
      node->disk().complete_all();
    }
    node->disk().kill();
  }
  // What earlier versions did when `cluster` was missing.
  void run_alone(Node* node, int records) {
    change_offline(node, [&](Store& store) {
      for (auto* const partition : store.all()) partition->begin_epoch(store.identity().epoch, {node->id()});
      for (int i = 0; i < records; ++i) {
        Buffer batch = testing::make_batch({});
        ASSERT_EQ(store.find(id)->append(batch, edgelog::broker::Appender::client, WallMillis{1}).error, 0);
      }
    });
  }
  void expect_shunned(int missed, int written_alone) {
    create();
    write(3);
    cluster.pass(seconds(1));
    run_alone(third, written_alone);
    write(missed);
    cluster.pass(seconds(1));
    third->start();
    cluster.pass(seconds(10));
    EXPECT_TRUE(complains(third, "contradicts"));
    write(1);
    expect_whole({first, second}, 4 + missed);
    replace_disk(third);
    cluster.pass(seconds(5));
    expect_whole({first, second, third}, 4 + missed);
  }
};

TEST_F(Mistakes, AMemberDoesNotStartAlone) {
  create();
  write(3);
  third->kill(false);
  {
    const auto store = open_stopped(third, false);
    ASSERT_FALSE(store);
    EXPECT_NE(store.error().what.find("`cluster` is not set"), std::string::npos);
  }
  third->disk().kill();
  write(6);
  third->start();
  expect_whole({first, second, third}, 9);
}

TEST_F(Mistakes, AMemberThatRanAloneWithAShorterLogIsRefused) { expect_shunned(6, 0); }
TEST_F(Mistakes, AMemberThatRanAloneWithALongerLogIsRefused) { expect_shunned(6, 20); }
TEST_F(Mistakes, AMemberThatRanAloneWithTheSameLogIsRefused) { expect_shunned(0, 0); }

TEST_F(Mistakes, DifferentlySpelledSettingsFormOneCluster) {
  for (int each = 0; each < brokers; ++each) {
    cluster.at(each).cluster_id = "spelling-" + std::to_string(each);
    replace_disk(&cluster.at(each));
  }
  cluster.pass(seconds(5));
  create();
  write(1);
  third->kill(false);
  third->start();
  expect_whole({first, second, third}, 1);
}

TEST_F(Mistakes, ACopiedOrLoopbackAddressIsReported) {
  create();
  const auto restart_advertising = [this](std::optional<std::string> host) {
    second->kill(false);
    second->advertised = std::move(host);
    second->start();
    cluster.pass(seconds(5));
  };
  restart_advertising(std::to_string(first->machine()));
  EXPECT_TRUE(complains(first, "both advertise"));
  EXPECT_TRUE(complains(second, "both advertise"));
  restart_advertising("127.0.0.1");
  EXPECT_EQ(first->cluster().problem(), "");
  EXPECT_TRUE(complains(second, "advertises 127.0.0.1"));
  restart_advertising(std::nullopt);
  EXPECT_EQ(second->cluster().problem(), "");
}

TEST_F(Mistakes, TwoLostDisksWaitForTheOperator) {
  create();
  write(5);
  for (Node* const node : {second, third}) replace_disk(node);
  cluster.pass(seconds(10));
  EXPECT_TRUE(complains(first, "No leader"));
  EXPECT_TRUE(complains(second, "recover together"));
  recover_together({second, third});
  write(1);
  expect_whole({first, second, third}, 6);
  EXPECT_FALSE(second->disk().contents("recovering"));
}

TEST_F(Mistakes, ASurvivorContinuesAloneAndTheOldMembersRefuseIt) {
  create();
  write(5);
  cluster.pass(seconds(1));
  change_offline(
      third, [&](Store& store) { ASSERT_TRUE(edgelog::broker::cluster::continue_alone(store, third->disk(), "new")); });
  third->start();
  write(2);
  expect_whole({first, second}, 7);
  EXPECT_TRUE(complains(third, "belongs to cluster"));
  for (Node* const node : {first, second}) replace_disk(node);
  cluster.pass(seconds(15));
  third->kill(false);
  cluster.pass(seconds(2));
  write(1);
  expect_whole({first, second}, 6);
}

TEST_F(Mistakes, ASurvivorContinuesAloneAfterItWaitedForTheOthersInVain) {
  create();
  write(5);
  for (Node* const node : {second, third}) node->kill(false);
  recover_together({first});
  change_offline(
      first, [&](Store& store) { ASSERT_TRUE(edgelog::broker::cluster::continue_alone(store, first->disk(), "new")); });
  first->start();
  cluster.pass(seconds(5));
  write(1);
  expect_whole({first}, 6);
}

TEST_F(Mistakes, AReplacedBrokerRecognisesAnOldCopyOfAnother) {
  create();
  write(3);
  second->kill(false);
  second->back_up();
  second->start();
  replace_disk(third);
  cluster.pass(seconds(15));
  for (Node* const node : {first, second}) cluster.net().cut(node->machine(), third->machine());
  cluster.pass(seconds(10));
  write(4);
  for (Node* const node : {first, second}) node->kill(false);
  cluster.net().heal();
  ASSERT_TRUE(second->return_disk());
  second->start();
  cluster.pass(seconds(10));
  EXPECT_THROW(leader(), std::runtime_error) << "neither has the last four records";
  first->start();
  cluster.pass(seconds(10));
  expect_whole({first, second, third}, 7);
}

TEST_F(Mistakes, AnOldCopyThatIsToldSoBeforeItKnowsItsTopicsElectsNoBrokerThatLags) {
  wire::CreateTopicsRequest request;
  request.topics.push_back({topic, 1, brokers, {}, {}});
  cluster.call<wire::CreateTopicsResponse>(cluster.at(0), request, 7);
  cluster.pass(milliseconds(100));
  locate();
  write(3);
  second->kill(true);  // Its disk does not say yet that the topic is committed.
  second->back_up();
  second->start();
  cluster.pass(seconds(10));
  third->kill(false);
  cluster.pass(seconds(5));
  write(4);
  for (Node* const node : {first, second}) node->kill(false);
  ASSERT_TRUE(second->return_disk());
  for (Node* const node : {first, second}) node->start();
  cluster.pass(seconds(10));
  ASSERT_LT(second->cluster().leader(id).epoch.value(), 0) << "it has opened the partition already";
  third->start();
  const PartitionId metadata{edgelog::broker::metadata_topic_id, PartitionIndex{0}};
  const auto knows_topics = [&](Node* node) {
    const auto* const stored = node->shard().store().find(metadata);
    return stored->committed() == stored->end() && stored->epochs().back().epoch == stored->term() &&
           node->cluster().leader(metadata).node.value() >= 0;
  };
  cluster.pass(seconds(20), [&] {
    if (first->running() && third->running() && knows_topics(second) && knows_topics(third)) first->kill(true);
  });
  ASSERT_FALSE(first->running());
  EXPECT_THROW(leader(), std::runtime_error) << "neither has the last four records";
  first->start();
  cluster.pass(seconds(15));
  expect_whole({first, second, third}, 7);
}

TEST_F(Mistakes, ConsentEndsAlthoughAPartitionCannotBeRecovered) {
  create("-1", 1);
  write(3);
  log(first).log().failed({Code::corrupt, "a bad sector"});
  cluster.pass(seconds(40));
  recover_together({first});
  EXPECT_TRUE(complains(first, "events-0"));
  EXPECT_FALSE(first->disk().contents("recovering"));
}

TEST_F(Mistakes, ARollingBackupContinuesFromItsNewestCopy) {
  create();
  for (Node* const node : {first, second, third}) {
    write(2);
    cluster.pass(seconds(1));
    node->kill(false);
    node->back_up();
    node->start();
    cluster.pass(seconds(3));
  }
  write(4);
  for (Node* const node : {first, second, third}) {
    node->kill(false);
    ASSERT_TRUE(node->return_disk());
  }
  recover_together({first, second});
  EXPECT_THROW(leader(), std::runtime_error);
  recover_together({third});
  write(1);
  expect_whole({first, second, third}, 7);
}

TEST_F(Mistakes, EitherOfTwoReplicasIsReplacedWithoutHelp) {
  create("-1", 2);
  for (Node* const node : {second, first}) {
    write(3);
    replace_disk(node);
    cluster.pass(seconds(10));
  }
  write(1);
  expect_whole({first, second}, 7);
}

TEST_F(Mistakes, OneOfTwoReplicasIsReplacedWhileTheLeaderHasUncommittedRecords) {
  create("-1", 2);
  write(3);
  Buffer uncommitted = testing::make_batch({});
  ASSERT_EQ(log(first).append(uncommitted, edgelog::broker::Appender::client, WallMillis{0}).error, 0);
  replace_disk(second);
  cluster.pass(seconds(10));
  expect_whole({first, second}, 4);
}

TEST_F(Mistakes, ALostOnlyReplicaIsNamedAndCanBeGivenUp) {
  create("-1", 1);
  write(3);
  replace_disk(first);
  cluster.pass(seconds(10));
  EXPECT_TRUE(complains(first, "events-0"));
  EXPECT_TRUE(complains(first, "recover together"));
  recover_together({first});
  write(1);
  expect_whole({first}, 1);
}

TEST_F(Mistakes, NewPartitionsAvoidADeadBroker) {
  cluster.at(2).kill(false);
  cluster.pass(seconds(2));
  cluster.create_topic(topic, 6, {}, 1);
  const auto partitions = describe(cluster.at(0)).partitions;
  ASSERT_EQ(partitions.size(), 6U);
  for (const auto& each : partitions) EXPECT_EQ(each.error_code, wire::ErrorCode::none);
}

}  // namespace

}  // namespace edgelog::sim::cluster
