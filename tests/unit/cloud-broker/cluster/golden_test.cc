// Brokers of different versions work together during an upgrade, so no line of the golden file may change.
#include <gtest/gtest.h>

#include <fstream>
#include <map>

#include "cloud-broker/cluster/proof.h"
#include "tests/support/hex.h"

namespace edgelog::broker::cluster {

namespace {

class ClusterGolden : public ::testing::Test {
 protected:
  ClusterGolden() {
    std::ifstream file("tests/golden/cluster_messages.txt");
    for (std::string name, hex; file >> name >> hex;) golden[name] = hex;
  }
  void expect_bytes(const std::string& name, Bytes bytes) {
    EXPECT_EQ(golden[name], testing::to_hex(bytes)) << "LINE " << name << " " << testing::to_hex(bytes);
  }
  template <class M>
  void expect(const std::string& name, wire::Version version, const M& message) {
    EXPECT_TRUE(M::api.serves(version)) << name;
    Buffer bytes, again;
    wire::encode(message, version, bytes);
    expect_bytes(name + "-" + std::to_string(M::api.key) + "-v" + std::to_string(version), bytes);
    M read;
    ASSERT_TRUE(wire::decode(bytes, version, read)) << name;
    wire::encode(read, version, again);
    EXPECT_EQ(again, bytes) << name;
  }

  std::map<std::string, std::string> golden;
  const PartitionId id{Uuid{std::byte{7}}, PartitionIndex{3}};
  const LeaderEpoch epoch{6};
  const raft::Position position{LeaderEpoch{4}, Offset{9}};
  const Bytes payload = as_bytes("bytes");
};

TEST_F(ClusterGolden, Handshake) {
  const Introduction client{"cluster", NodeId{1}, Uuid{std::byte{2}}, Uuid{std::byte{3}}, epoch, true,
                            "log1",    9092,      Stage::stored,      Uuid{std::byte{4}}};
  Introduction server = client;
  server.node = NodeId{2};
  server.stage = Stage::empty;
  const Proof of_server = prove("secret", Side::server, client, server),
              of_client = prove("secret", Side::client, client, server);
  expect("HelloRequest", 1, HelloRequest{client});
  expect("HelloResponse", 1, HelloResponse{server, of_server});
  expect("ProveRequest", 1, ProveRequest{of_client});
  expect("ProveResponse", 1, ProveResponse{"why", true});
  expect("PingRequest", 2, PingRequest{Stage::active});
  expect("PingResponse", 2, PingResponse{Stage::active, true, WallMillis{9}, {{WallMillis{3}, WallMillis{5}}}});
  expect_bytes("key", derive_key("secret"));
  expect_bytes("id", as_bytes(derive_cluster_id("secret", "1=a:1,2=b:1,3=c:1,")));
}

TEST_F(ClusterGolden, Votes) {
  using enum raft::Kind;
  VotesRequest votes;
  for (const auto kind : {pre_vote, vote, pre_granted, granted, refused, leads, resigns, prefer_notice, observer_query,
                          epoch_reply, leader_position, settled_notice, observer_position})
    votes.items.push_back({id, {kind, epoch, position, NodeId{2}, 77, {NodeId{1}, NodeId{5}}}});
  expect("VotesRequest", 1, votes);
}

TEST_F(ClusterGolden, Replication) {
  using enum FetchStatus;
  const ReplicateRequest request{{{id, epoch, position, Offset{5}, true, false, false, Offset{1}, Offset{8}},
                                  {id, epoch, position, Offset{5}, false, true, false}}};
  ReplicateResponse response;
  for (const auto fetch_status :
       {follows, diverges, not_leader, other_epoch, unavailable, too_old, forgot, old_copy, released})
    response.items.push_back({id, fetch_status, epoch, Offset{8}, Offset{1}, Offset{2}, position, {}, {}, 77, payload});
  response.items[0].markers = {{epoch, Offset{9}, {NodeId{1}, NodeId{2}}}};
  response.items[0].horizons = {{Offset{7}, 1, Offset{3}, epoch}};
  expect("ReplicateRequest", 6, request);
  expect("ReplicateResponse", 6, response);
  expect("ProducersRequest", 0, ProducersRequest{id, epoch, ProducerId{9}});
  expect("ProducersResponse", 0, ProducersResponse{true, ProducerId{10}, payload});
  expect("LagRequest", 0, LagRequest{{{id, NodeId{2}}}, 1000});
}

TEST_F(ClusterGolden, Transactions) {
  using enum TransactionCall::Kind;
  TransactionMail mail{{}, {{wire::ErrorCode::not_coordinator, ProducerId{11}, 78}}};
  for (const auto kind : {verify, marker, producer_id})
    mail.calls.push_back({kind, id, {ProducerId{10}, ProducerEpoch{2}}, "copier", true, epoch, Offset{9}, 77});
  expect("TransactionsRequest", 0, TransactionsRequest{mail});
}

TEST_F(ClusterGolden, Forwarding) {
  expect("ForwardResponse", 1, ForwardResponse{true, payload});
  expect("ReachRequest", 1, ReachRequest{NodeId{2}});
}

TEST_F(ClusterGolden, Listeners) {
  const std::vector<Advertised> listeners{{"public", "log2", 9093}};
  expect("About", 1, About{{"security"}, listeners});
  expect("ReachResponse", 1, ReachResponse{true, "log2", 9092, {{id, epoch}}, listeners});
  const ForwardRequest guarded = ForwardRequest::of({"/10.0.0.1", "public", "User:a", false}, payload);
  expect("ForwardRequest", 1, guarded);
}

}  // namespace

}  // namespace edgelog::broker::cluster
