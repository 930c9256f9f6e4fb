// What clients are told while partitions and the metadata get their leaders.
#include <set>

#include "common/wire/create_partitions.h"
#include "common/wire/metadata.h"
#include "tests/sim/cluster/scenarios/three_brokers.h"

namespace edgelog::sim::cluster {
namespace {

int partitions_with_a_leader(ThreeBrokers& cluster, Node& node, const std::string& topic) {
  wire::MetadataRequest request;
  request.topics.emplace().emplace_back().name = topic;
  request.allow_auto_topic_creation = false;
  const auto partitions = cluster.call<wire::MetadataResponse>(node, request, 9).topics.at(0).partitions;
  return static_cast<int>(
      std::ranges::count_if(partitions, [](const auto& each) { return each.leader_id.value() >= 0; }));
}

TEST(NewLeaders, AreKnownToTheBrokerThatReportsTheCreation) {
  ThreeBrokers cluster;
  for (int asked = 0; asked < 3; ++asked) {
    Node& node = cluster.at(asked);
    const std::string name = fmt::format("doors-{}", asked);
    wire::CreateTopicsRequest create;
    create.topics.push_back({name, 6, 3, {}, {}});
    ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(node, create, 7).topics.at(0).error_code, wire::ErrorCode::none);
    EXPECT_EQ(partitions_with_a_leader(cluster, node, name), 6);

    wire::CreatePartitionsRequest grow;
    grow.topics.push_back({name, 12, std::nullopt});
    ASSERT_EQ(cluster.call<wire::CreatePartitionsResponse>(node, grow, 3).results.at(0).error_code,
              wire::ErrorCode::none);
    EXPECT_EQ(partitions_with_a_leader(cluster, node, name), 12);
  }
}

// After the cut, a broker learns that the topic's record was committed only with the election.
TEST(NewLeaders, NoBrokerActsAsTheControllerBeforeItKnowsAllTopics) {
  ThreeBrokers cluster;
  wire::CreateTopicsRequest create;
  create.topics.push_back({"doors", 1, brokers, {}, {}});
  ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(cluster.at(0), create, 7).topics.at(0).error_code,
            wire::ErrorCode::none);
  for (int each = 0; each < brokers; ++each) cluster.at(each).kill(true);
  for (int each = 0; each < brokers; ++each) cluster.at(each).start();

  std::set<std::int64_t> topics_of_controllers;
  cluster.pass(seconds(5), [&] {
    const PartitionId metadata{edgelog::broker::metadata_topic_id, PartitionIndex{0}};
    for (int each = 0; each < brokers; ++each)
      if (Node& node = cluster.at(each); node.cluster().leading(metadata) == edgelog::broker::Leading::yes)
        topics_of_controllers.insert(node.shard().metrics().topics.value());
  });
  EXPECT_EQ(topics_of_controllers, std::set<std::int64_t>{1});
}

TEST(NewLeaders, ARestartedBrokerDoesNotCallARecentTopicUnknown) {
  ThreeBrokers cluster;
  for (int asked = 0; asked < 3; ++asked) {
    Node& node = cluster.at(asked);
    const std::string name = fmt::format("doors-{}", asked);
    cluster.create_topic(name, 1);
    node.kill(false);
    cluster.pass(milliseconds(10));
    node.start();
    cluster.reconnect();
    while (node.cluster().cut_off()) cluster.pass(microseconds(100));
    wire::MetadataRequest all;
    all.topics.reset();
    const auto topics = cluster.call<wire::MetadataResponse>(node, all, 9).topics;
    EXPECT_TRUE(std::ranges::any_of(topics, [&name](const auto& topic) { return topic.name == name; })) << name;
    cluster.pass(seconds(3));
  }
}

}  // namespace
}  // namespace edgelog::sim::cluster
