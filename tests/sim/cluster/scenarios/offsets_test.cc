#include <gtest/gtest.h>

#include <optional>
#include <stdexcept>
#include <string>

#include "common/wire/delete_topics.h"
#include "common/wire/find_coordinator.h"
#include "common/wire/offset_commit.h"
#include "common/wire/offset_fetch.h"
#include "tests/sim/cluster/scenarios/three_brokers.h"

namespace edgelog::sim::cluster {
namespace {

class GroupOffsets : public ::testing::Test {
 protected:
  static constexpr int groups = 16;  // some for each coordinator

  Node& controller() {
    const PartitionId metadata{edgelog::broker::metadata_topic_id, PartitionIndex{0}};
    for (int each = 0; each < brokers; ++each)
      if (Node& node = cluster.at(each);
          node.running() && node.cluster().leading(metadata) == edgelog::broker::Leading::yes)
        return node;
    throw std::runtime_error("the cluster has no controller");
  }
  Node* coordinator(const std::string& group) {
    wire::FindCoordinatorRequest request;
    request.key = group;
    const auto found = cluster.call<wire::FindCoordinatorResponse>(controller(), request, 3);
    return found.error_code == wire::ErrorCode::none ? &cluster.at(found.node_id.value() - 1) : nullptr;
  }
  wire::ErrorCode commit(const std::string& group, Offset offset) {
    wire::OffsetCommitRequest request;
    request.group_id = group;
    auto& topic = request.topics.emplace_back();
    topic.name = "doors";
    topic.partitions.push_back({PartitionIndex{0}, offset, LeaderEpoch{-1}, -1, ""});
    const auto response = cluster.call<wire::OffsetCommitResponse>(*coordinator(group), request, 7);
    return response.topics.at(0).partitions.at(0).error_code;
  }
  wire::OffsetFetchResponse fetch(const std::string& group) {
    wire::OffsetFetchRequest request;
    request.group_id = group;
    request.topics.emplace().push_back({"doors", {PartitionIndex{0}}});
    return cluster.call<wire::OffsetFetchResponse>(*coordinator(group), request, 7);
  }
  // Retries like a client.
  Offset committed(const std::string& group) {
    for (int attempt = 0; attempt < 100 && fetch(group).error_code != wire::ErrorCode::none; ++attempt)
      cluster.pass(milliseconds(100));
    return fetch(group).topics.at(0).partitions.at(0).committed_offset;
  }
  void create_topic() {
    wire::CreateTopicsRequest request;
    request.topics.push_back({"doors", 1, brokers, {}, {}});
    ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(controller(), request, 7).topics.at(0).error_code,
              wire::ErrorCode::none);
    cluster.pass(milliseconds(100));
  }
  void recreate_topic() {
    wire::DeleteTopicsRequest request;
    request.topic_names = {"doors"};
    cluster.call<wire::DeleteTopicsResponse>(controller(), request, 5);
    create_topic();
  }
  void commit_all(Offset offset) {
    for (int group = 0; group < groups; ++group)
      ASSERT_EQ(commit(std::to_string(group), offset), wire::ErrorCode::none);
  }
  void SetUp() override {
    coordinator("first");  // creates the topic of offsets
    cluster.pass(seconds(20));
    create_topic();
    commit_all(Offset{7});
  }
  Node& other_than_controller() { return cluster.at((controller().machine() + 1) % brokers); }
  int coordinated_by(const Node& node) {
    int count = 0;
    for (int group = 0; group < groups; ++group) count += coordinator(std::to_string(group)) == &node ? 1 : 0;
    return count;
  }

  ThreeBrokers cluster;
};

class NoGroupYet : public GroupOffsets {
  void SetUp() override {}
};

TEST_F(NoGroupYet, AControllerWhoseTopicOfOffsetsWasNeverCommittedCreatesItAgain) {
  Node& first = controller();
  cluster.net().isolate(first.machine());
  EXPECT_EQ(coordinator("doors"), nullptr);
  cluster.pass(seconds(10));
  cluster.net().heal();
  cluster.pass(seconds(5));
  for (int round = 0; round < 30 && &controller() != &first; ++round) {
    Node& other = controller();
    other.kill(false);
    cluster.pass(seconds(5));
    other.start();
    cluster.pass(seconds(3));
  }
  ASSERT_EQ(&controller(), &first);

  cluster.reconnect();
  coordinator("doors");
  cluster.pass(seconds(5));
  create_topic();
  EXPECT_EQ(commit("doors", Offset{7}), wire::ErrorCode::none);
  EXPECT_EQ(committed("doors"), Offset{7});
}

// After the cut, no broker knows that the topic's record was committed until a controller is elected.
TEST_F(GroupOffsets, OfANewTopicSurviveAPowerCutOfAllBrokers) {
  for (int cut = 0; cut < 6; ++cut) {
    for (int each = 0; each < brokers; ++each) cluster.at(each).kill(true);
    for (int each = 0; each < brokers; ++each) cluster.at(each).start();
    cluster.pass(milliseconds(100 + 150 * cut));
  }
  cluster.pass(seconds(20));
  cluster.reconnect();
  for (int group = 0; group < groups; ++group) EXPECT_EQ(committed(std::to_string(group)), Offset{7}) << group;
}

// No coordinator of these groups sees the deletion. The old offsets would skip records of the new topic.
TEST_F(GroupOffsets, DoNotPassToATopicThatWasRecreatedDuringAFailover) {
  Node& dead = other_than_controller();
  ASSERT_GT(coordinated_by(dead), 0);
  dead.kill(true);
  recreate_topic();
  cluster.pass(seconds(3));
  for (int group = 0; group < groups; ++group) EXPECT_EQ(committed(std::to_string(group)), Offset{-1}) << group;
}

TEST_F(GroupOffsets, OfARecreatedTopicSurviveACoordinatorThatLearnsOfTheDeletionLate) {
  Node& slow = controller();
  Node& late = other_than_controller();
  Node& leaving = cluster.at((late.machine() + 1) % brokers);
  std::string group = "0";
  for (int each = 1; each < groups && coordinator(group) != &leaving; ++each) group = std::to_string(each);
  ASSERT_EQ(coordinator(group), &leaving);
  cluster.net().cut(slow.machine(), late.machine());
  recreate_topic();
  slow.weather.sync_delay = milliseconds(500);  // so that `late` is the successor
  ASSERT_EQ(commit(group, Offset{3}), wire::ErrorCode::none);
  leaving.stop();
  cluster.pass(milliseconds(300));
  ASSERT_GE(ThreeBrokers::led_by(late), 2);  // both partitions of the offsets topic
  slow.weather.sync_delay = {};
  cluster.net().heal();
  cluster.pass(seconds(10));
  EXPECT_EQ(committed(group), Offset{3});
}

}  // namespace
}  // namespace edgelog::sim::cluster
