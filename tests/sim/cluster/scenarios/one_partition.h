#pragma once
// Three brokers with a topic of one partition, and a client that writes to it.
#include "cloud-broker/cluster/salvager.h"
#include "common/wire/delete_records.h"
#include "common/wire/metadata.h"
#include "common/wire/produce.h"
#include "tests/sim/cluster/scenarios/three_brokers.h"
#include "tests/support/batches.h"

namespace edgelog::sim::cluster {

class OnePartition : public ::testing::Test {
 protected:
  using Produced = wire::ProduceResponse::Topic::Partition;
  static constexpr const char* topic = "events";
  static constexpr int record_bytes = 10'000;  // two fill a segment

  explicit OnePartition(int size = brokers, ThreeBrokers::Start start = ThreeBrokers::Start::together)
      : cluster(size, start) {}

  // `first` leads.
  void create(const std::string& retention_ms = "-1", std::int16_t replicas = brokers) {
    cluster.create_topic(topic, 1, {{"segment.bytes", "25000"}, {"retention.ms", retention_ms}}, replicas);
    cluster.pass(seconds(15));  // until the preferred replica leads
    locate();
  }
  void locate() {
    const auto described = describe(cluster.at(0));
    id = {described.topic_id, PartitionIndex{0}};
    const int leads = described.partitions.at(0).leader_id.value() - 1;
    first = &cluster.at(leads);
    second = &cluster.at((leads + 1) % cluster.net().size());
    third = &cluster.at((leads + 2) % cluster.net().size());
  }
  edgelog::broker::Partition& log(Node* node) const { return *node->shard().store().find(id); }
  Node* leader() {
    for (int each = 0; each < cluster.net().size(); ++each)
      if (Node* const node = &cluster.at((first->machine() + each) % cluster.net().size());
          node->running() && node->cluster().leading(id) == edgelog::broker::Leading::yes)
        return node;
    throw std::runtime_error("the partition has no leader");
  }

  wire::MetadataResponse::Topic describe(const Node& node) {
    wire::MetadataRequest request;
    request.topics.emplace().emplace_back().name = topic;
    return cluster.call<wire::MetadataResponse>(node, request, 12).topics.at(0);
  }
  wire::ProduceResponse send(const Node* node, const testing::BatchSpec& spec) {
    const Buffer batch = testing::make_batch(spec);
    wire::ProduceRequest request;
    request.topics.push_back({topic, {{id.index, Bytes(batch)}}});
    return cluster.call<wire::ProduceResponse>(*node, request, 10);
  }
  Produced produce(const testing::BatchSpec& spec) { return send(leader(), spec).topics.at(0).partitions.at(0); }
  void write(int records) {
    testing::BatchSpec spec;
    spec.value_bytes = record_bytes;
    for (int i = 0; i < records; ++i) ASSERT_EQ(produce(spec).error_code, wire::ErrorCode::none);
  }
  static void replace_disk(Node* node) {
    node->kill(false);
    node->lose_disk();
    node->start();
  }
  void recover_together(std::initializer_list<Node*> nodes) {
    for (Node* const node : nodes) {
      node->kill(false);
      ASSERT_TRUE(edgelog::broker::cluster::consent_to_loss(node->disk()));
    }
    for (Node* const node : nodes) node->start();
    cluster.pass(seconds(15));
  }
  static ::testing::AssertionResult complains(Node* node, std::string_view about) {
    const std::string problem = node->cluster().problem();
    return ::testing::AssertionResult(problem.find(about) != std::string::npos) << problem;
  }
  // Each of them is ready, votes, and can read so many committed records.
  void expect_whole(std::initializer_list<Node*> nodes, std::int64_t records) {
    cluster.pass(seconds(2));
    for (Node* const node : nodes) {
      ASSERT_EQ(node->cluster().problem(), "") << "broker " << node->id().value();
      EXPECT_FALSE(node->cluster().observes());
      ASSERT_EQ(log(node).committed().value(), records);
      for (std::int64_t at = 0; at < records; ++at)
        ASSERT_FALSE(log(node).read(Offset{at}, 1, true, Offset{records}).batches.empty()) << at;
    }
  }
  wire::ErrorCode delete_before(Offset start) {
    wire::DeleteRecordsRequest request;
    request.topics.push_back({topic, {{id.index, start}}});
    return cluster.call<wire::DeleteRecordsResponse>(*leader(), request, 2).topics.at(0).partitions.at(0).error_code;
  }

  ThreeBrokers cluster;
  PartitionId id;
  Node *first = nullptr, *second = nullptr, *third = nullptr;
};

}  // namespace edgelog::sim::cluster
