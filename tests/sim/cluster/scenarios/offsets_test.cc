#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "common/wire/find_coordinator.h"
#include "common/wire/offset_commit.h"
#include "common/wire/offset_fetch.h"
#include "tests/sim/cluster/scenarios/three_brokers.h"

namespace edgelog::sim::cluster {
namespace {

class GroupOffsets : public ::testing::Test {
 protected:
  static constexpr int groups = 16;  // some for each coordinator

  Node* coordinator(const std::string& group) {
    wire::FindCoordinatorRequest request;
    request.key = group;
    const auto found = cluster.call<wire::FindCoordinatorResponse>(cluster.at(0), request, 3);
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
  Offset committed(const std::string& group) {
    wire::OffsetFetchRequest request;
    request.group_id = group;
    request.topics.emplace().push_back({"doors", {PartitionIndex{0}}});
    const auto response = cluster.call<wire::OffsetFetchResponse>(*coordinator(group), request, 7);
    return response.topics.at(0).partitions.at(0).committed_offset;
  }

  ThreeBrokers cluster;
};

// After the cut, no broker knows that the topic's record was committed until a controller is elected.
TEST_F(GroupOffsets, OfANewTopicSurviveAPowerCutOfAllBrokers) {
  coordinator("first");  // creates the topic of offsets
  cluster.pass(seconds(20));
  wire::CreateTopicsRequest request;
  request.topics.push_back({"doors", 1, brokers, {}, {}});
  ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(cluster.at(0), request, 7).topics.at(0).error_code,
            wire::ErrorCode::none);
  cluster.pass(milliseconds(100));
  for (int group = 0; group < groups; ++group)
    ASSERT_EQ(commit(std::to_string(group), Offset{7}), wire::ErrorCode::none);

  for (int cut = 0; cut < 6; ++cut) {
    for (int each = 0; each < brokers; ++each) cluster.at(each).kill(true);
    for (int each = 0; each < brokers; ++each) cluster.at(each).start();
    cluster.pass(milliseconds(100 + 150 * cut));
  }
  cluster.pass(seconds(20));
  cluster.reconnect();
  for (int group = 0; group < groups; ++group) EXPECT_EQ(committed(std::to_string(group)), Offset{7}) << group;
}

}  // namespace
}  // namespace edgelog::sim::cluster
