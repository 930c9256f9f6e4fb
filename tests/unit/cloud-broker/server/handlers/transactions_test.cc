// What tests/compat cannot provoke: crashes between two steps, a full disk, requests that overtake each other.
#include "tests/unit/cloud-broker/server/handlers/shard_world.h"

namespace edgelog::broker {
namespace {

class OneTransaction : public ShardWorld {
 protected:
  void SetUp() override {
    ShardWorld::SetUp();
    create_topic("t");
    wire::FindCoordinatorRequest find;
    find.key = "id";
    find.key_type = 1;
    ASSERT_EQ(ask<wire::FindCoordinatorResponse>(find, 3).error_code, ErrorCode::none);
    producer = ask<wire::InitProducerIdResponse>(wire::InitProducerIdRequest{"id", wire::Millis{60'000}}).producer_id;
  }
  Ticket add() { return send(wire::AddPartitionsToTxnRequest{"id", producer, epoch, {{"t", {PartitionIndex{0}}}}}, 3); }
  Ticket end(bool commit) { return send(wire::EndTxnRequest{"id", producer, epoch, commit}, 3); }
  Ticket write(std::size_t bytes = 20) {
    const Buffer batch = make_batch(
        {.producer = producer, .epoch = 0, .sequence = sequence++, .value_bytes = bytes, .transactional = true});
    auto request = produce_request("t", batch);
    request.transactional_id = "id";
    return send(request, 9);
  }
  auto written(Ticket ticket) { return response<wire::ProduceResponse>(ticket, 9).topics.at(0).partitions.at(0); }
  // With one record, and offset 42 for group "g".
  void begin() {
    add();
    write();
    send(wire::AddOffsetsToTxnRequest{"id", producer, epoch, "g"}, 3);
    wire::TxnOffsetCommitRequest offsets{"id", "g", producer, epoch, -1, {}, {}, {}};
    offsets.topics.push_back({"t", {{PartitionIndex{0}, Offset{42}, LeaderEpoch{-1}, ""}}});
    ASSERT_EQ(ask<wire::TxnOffsetCommitResponse>(offsets).topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  }
  // Of topic "t", once it was written to.
  Partition& log() {
    const auto partitions = shard->store().all();
    return **std::ranges::find_if(partitions, [](const Partition* each) { return each->producer_count() > 0; });
  }
  auto fetched() { return ask<wire::FetchResponse>(fetch_request("t", 0), 11).topics.at(0).partitions.at(0); }
  auto group_offset() {
    wire::OffsetFetchRequest request;
    request.group_id = "g";
    request.require_stable = true;
    request.topics.emplace().push_back({"t", {PartitionIndex{0}}});
    return ask<wire::OffsetFetchResponse>(request, 7).topics.at(0).partitions.at(0);
  }

  ProducerId producer;
  const ProducerEpoch epoch{0};
  std::int32_t sequence = 0;
};

TEST_F(OneTransaction, AnAcknowledgedCommitIsFinishedOnceWhereverTheBrokerDies) {
  for (int rounds = 1; rounds <= 3; ++rounds) {
    begin();
    restart();
    EXPECT_EQ(group_offset().error_code, ErrorCode::unstable_offset_commit);
    const Ticket commit = end(true);
    EXPECT_FALSE(answered(commit));
    for (int round = 0; round < rounds; ++round) {
      shard->end_of_turn(at);
      disk.complete_all();
    }
    ASSERT_TRUE(answered(commit));
    restart();
    EXPECT_EQ(fetched().last_stable_offset, Offset{2 * rounds});
    EXPECT_EQ(group_offset().committed_offset, Offset{42});
  }
}

TEST_F(OneTransaction, TheNextOneWaitsForTheMarkersInsteadOfBeingRefused) {
  begin();
  end(true);
  const Ticket next = add();
  settle();
  EXPECT_EQ(response<wire::AddPartitionsToTxnResponse>(next, 3).topics.at(0).partitions.at(0).error_code,
            ErrorCode::none);
}

TEST_F(OneTransaction, WritesThatAwaitVerificationKeepTheirOrder) {
  add();
  const Ticket first = write();
  shard->end_of_turn(at);
  disk.complete_all();
  const Ticket second = write();
  settle();
  EXPECT_EQ(written(first).base_offset, Offset{0});
  EXPECT_EQ(written(second).base_offset, Offset{1});
}

TEST_F(OneTransaction, AMarkerThatOvertakesAVerdictVoidsIt) {
  begin();
  end(true);
  settle();
  add();
  const Ticket late = write();
  shard->end_of_turn(at);  // the coordinator agrees, and says so after this round

  Buffer frame;
  wire::encode_request({wire::end_txn_api.key, 3, 1, "test"}, wire::EndTxnRequest{"id", producer, epoch, false}, frame);
  shard->request(at, ConnectionId{2}, Ticket{999}, MutableBytes(frame).subspan(wire::frame_size_bytes));
  record::Compressor compressor;
  Buffer marker = record::marker_batch({producer, epoch, false, LeaderEpoch{0}}, 1, compressor);
  ASSERT_EQ(log().append(marker, Appender::coordinator, at.wall).error, 0);
  disk.complete(disk.first_of_round());
  settle();
  EXPECT_EQ(written(late).error_code, ErrorCode::invalid_txn_state);
}

TEST_F(OneTransaction, AWriteThatCannotBeVerifiedClosesItsConnection) {
  add();
  const Ticket held = write();
  shard->end_of_turn({at.now + seconds(5), at.wall});
  EXPECT_FALSE(answered(held));
  EXPECT_EQ(closed_, std::vector{client});
}

TEST_F(OneTransaction, ADelayedEndOnAnOlderConnectionHasNoEffect) {
  begin();
  const ConnectionId older{0};
  Buffer frame;
  wire::encode_request({wire::end_txn_api.key, 3, 1, "test"}, wire::EndTxnRequest{"id", producer, epoch, true}, frame);
  shard->request(at, older, Ticket{999}, MutableBytes(frame).subspan(wire::frame_size_bytes));
  settle();
  EXPECT_EQ(closed_, std::vector{older});
  EXPECT_EQ(fetched().last_stable_offset, Offset{0});
}

TEST_F(OneTransaction, OneThatNoCoordinatorKnowsIsAborted) {
  begin();
  end(true);
  settle();
  Buffer orphan = make_batch({.producer = producer, .epoch = 0, .sequence = sequence, .transactional = true});
  ASSERT_EQ(log().append(orphan, Appender::client, at.wall).error, 0);
  settle();
  EXPECT_EQ(fetched().last_stable_offset, Offset{2});
  for (int round = 0; round < 4; ++round) later(seconds(30));
  EXPECT_EQ(fetched().last_stable_offset, fetched().high_watermark);
  const auto aborted = *log().aborted(Offset{0}, log().end());
  ASSERT_EQ(aborted.size(), 1u);
  EXPECT_EQ(aborted[0].first, Offset{2});
  EXPECT_EQ(shard->metrics().stable_offset_blocked_seconds.value(), 0);
  EXPECT_TRUE(shard->notes().empty());
}

TEST_F(OneTransaction, ItTimesOutOnAFullDisk) {
  begin();
  disk.set_capacity(disk.used_bytes() + store_config.free_bytes_min - 1);
  for (std::size_t bytes = 64 << 10; bytes > 0; bytes /= 2) {  // uses up what the segment has reserved
    while (produce("t", {.value_bytes = bytes}).error_code == ErrorCode::none) {
    }
  }
  later(seconds(60));
  EXPECT_EQ(fetched().last_stable_offset, fetched().high_watermark);
}

TEST_F(OneTransaction, PendingOffsetsOfADeletedTopicDoNotReachItsSuccessor) {
  begin();
  wire::DeleteTopicsRequest deletion;
  deletion.topic_names = {"t"};
  ask<wire::DeleteTopicsResponse>(deletion, 4);
  ASSERT_EQ(create_topic("t"), ErrorCode::none);
  end(true);
  settle();
  restart();
  EXPECT_EQ(group_offset().error_code, ErrorCode::none);
  EXPECT_EQ(group_offset().committed_offset, Offset{-1});
  EXPECT_EQ(fetched().high_watermark, Offset{0});
}

}  // namespace
}  // namespace edgelog::broker
