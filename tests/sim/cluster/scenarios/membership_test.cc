// A cluster grows from one broker, and shrinks again.
#include "common/wire/incremental_alter_configs.h"
#include "common/wire/operator_configs.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {
namespace {

class Growing : public OnePartition, public ::testing::WithParamInterface<int> {
 protected:
  Growing() : OnePartition(GetParam(), ThreeBrokers::Start::first_alone) {
    cluster.at(0).kill(false);
    cluster.at(0).single = false;
    cluster.at(0).start();
    cluster.reconnect();
    cluster.pass(seconds(2));
  }
  void start_others() {
    for (int each = 1; each < GetParam(); ++each) cluster.at(each).start();
  }
};

TEST_P(Growing, ATopicThatIsCreatedBeforeTheOthersJoinTakesWritesAndGetsItsReplicas) {
  create("-1", -1);
  write(2);
  start_others();
  cluster.pass(seconds(30));
  locate();
  const std::size_t replicas = GetParam() == 5 ? 5 : 3;
  EXPECT_EQ(log(first).epochs().back().voters.size(), replicas);
  for (int each = 0; each < GetParam(); ++each) EXPECT_EQ(cluster.at(each).cluster().problem(), "");
  first->kill(true);
  cluster.pass(seconds(3));
  write(1);
  EXPECT_EQ(log(leader()).committed(), Offset{3});
}

TEST_P(Growing, SoDoThoseThatAreCreatedWhileTheyJoin) {
  start_others();
  std::size_t created = 0;
  for (int number = 0; number < 60; ++number) {
    wire::CreateTopicsRequest request;
    request.topics.push_back({"topic" + std::to_string(number), 2, -1});
    const auto error = cluster.call<wire::CreateTopicsResponse>(cluster.at(0), request, 7).topics.at(0).error_code;
    EXPECT_TRUE(error == wire::ErrorCode::none || wire::may_pass(error)) << wire::error_name(error);
    created += error == wire::ErrorCode::none ? 1 : 0;
    cluster.pass(milliseconds(20));
  }
  cluster.pass(seconds(20));
  for (int each = 0; each < GetParam(); ++each) EXPECT_EQ(cluster.at(each).cluster().problem(), "");
  const auto all = cluster.call<wire::MetadataResponse>(cluster.at(0), wire::MetadataRequest{}, 12).topics;
  EXPECT_GE(all.size(), std::max<std::size_t>(created, 30));
  for (const auto& each : all)
    for (const auto& partition : each.partitions) EXPECT_EQ(partition.isr_nodes.size(), partition.replica_nodes.size());
}

INSTANTIATE_TEST_SUITE_P(To, Growing, ::testing::Values(3, 4, 5));

class Shrinking : public OnePartition {
 protected:
  Shrinking() : OnePartition(5) {}
  // The refusal, or nothing.
  std::string act(std::string_view action, std::initializer_list<Node*> nodes) {
    std::string list;
    for (const Node* const node : nodes) list += (list.empty() ? "" : ",") + std::to_string(node->id().value());
    wire::IncrementalAlterConfigsRequest request;
    request.resources.push_back({4, "", {{std::string(action), 0, list}}});
    const auto told = cluster.call<wire::IncrementalAlterConfigsResponse>(*third, request, 1).topics.at(0);
    cluster.pass(seconds(10));
    return told.error_code == wire::ErrorCode::none ? "" : told.error_message.value_or("refused");
  }
  ::testing::AssertionResult refused(std::initializer_list<Node*> nodes, std::string_view because) {
    const std::string told = act(wire::remove_action, nodes);
    return ::testing::AssertionResult(told.find(because) != std::string::npos) << told;
  }
  static std::size_t metadata_voters(Node* node) {
    return node->shard().store().find({edgelog::broker::metadata_topic_id, {}})->epochs().back().voters.size();
  }
};

TEST_F(Shrinking, TwoDeadBrokersAreRemovedAndNoAlertAndOneMoreMayDie) {
  create("-1", -1);
  write(3);
  for (Node* const node : {first, second}) node->kill(true);
  cluster.pass(seconds(3));
  EXPECT_TRUE(refused({first}, "is unreachable"));
  ASSERT_EQ(act(wire::remove_action, {first, second}), "");
  EXPECT_EQ(metadata_voters(third), 3U);
  EXPECT_EQ(third->cluster().notes(), std::vector<std::string>{});
  third->kill(true);
  cluster.pass(seconds(3));
  write(1);

  first->start();
  cluster.pass(seconds(10));
  EXPECT_TRUE(complains(first, "was removed"));
  EXPECT_EQ(first->shard().store().find(id), nullptr);
  EXPECT_EQ(leader()->cluster().members().size(), 2U);
}

TEST_F(Shrinking, IsRefusedWhereItIsUnsafe) {
  create("-1", 1);
  write(1);
  EXPECT_TRUE(refused({first, second, third}, "needs three brokers"));
  second->fill_disk(0);
  cluster.pass(seconds(3));
  EXPECT_TRUE(refused({first}, "disk that is full"));
  second->empty_disk();
  first->kill(true);
  cluster.pass(seconds(3));
  EXPECT_TRUE(refused({first}, "events-0 has no leader"));
  EXPECT_EQ(metadata_voters(third), 5U);
}

TEST_F(Shrinking, AnOnlyReplicaMovesAndTheBrokerCanBeReadmitted) {
  create("-1", 1);
  write(3);
  ASSERT_EQ(act(wire::remove_action, {first}), "");
  EXPECT_EQ(metadata_voters(third), 4U);
  EXPECT_NE(leader(), first);
  EXPECT_EQ(log(leader()).committed(), Offset{3});
  ASSERT_EQ(act(wire::readmit_action, {first}), "");
  EXPECT_EQ(metadata_voters(third), 5U);
  EXPECT_EQ(first->cluster().problem(), "");
}

}  // namespace
}  // namespace edgelog::sim::cluster
