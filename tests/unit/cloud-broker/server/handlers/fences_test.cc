// What Fetch shows of agents' fences.
#include "tests/unit/cloud-broker/server/handlers/shard_world.h"

#include "cloud-broker/server/handlers/hidden_fences.h"
#include "common/record/batch.h"
#include "common/uplink/names.h"

namespace edgelog::broker {
namespace {

class Fences : public ShardWorld {
 protected:
  void SetUp() override {
    ShardWorld::SetUp();
    create_topic("doors");
  }
  void event() { ASSERT_EQ(produce("doors").error_code, ErrorCode::none); }
  void fence() {
    const BatchSpec spec{uplink::make_producer_id("a1", ++ids_), uplink::fence_epoch.value(), 0};
    ASSERT_EQ(produce("doors", spec).error_code, ErrorCode::none);
  }
  // The offset of each batch in a response; a "c" marks a control batch, and a range one that covers further offsets.
  std::string batches(Ticket ticket, wire::Version version = 12) {
    settle();
    Bytes rest = *response<wire::FetchResponse>(ticket, version).topics.at(0).partitions.at(0).records;
    std::string listed;
    while (const auto header = record::parse_header(rest)) {
      EXPECT_EQ(record::compute_crc(rest.first(header->total_bytes())), header->crc);
      listed += std::to_string(header->base_offset.value());
      if (header->last_offset_delta > 0) listed += "-" + std::to_string(header->last_offset().value());
      listed += header->control() ? "c " : " ";
      rest = rest.subspan(header->total_bytes());
    }
    return listed;
  }
  std::string read_as_old_client(std::int64_t from, wire::Version version = 4) {
    return batches(send(fetch_request("doors", from), version), version);
  }
  void delete_before(std::int64_t offset) {
    const wire::DeleteRecordsRequest request{{{"doors", {{PartitionIndex{0}, Offset{offset}}}}}, wire::Millis{1000}};
    ASSERT_EQ(ask<wire::DeleteRecordsResponse>(request).topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  }
  std::int64_t earliest(const std::string& client_id) {
    wire::ListOffsetsRequest request;
    request.topics.push_back({"doors", {{PartitionIndex{0}, LeaderEpoch{-1}, -2}}});
    return response<wire::ListOffsetsResponse>(send(request, 5, client_id), 5)
        .topics.at(0)
        .partitions.at(0)
        .offset.value();
  }
  ErrorCode error_at(std::int64_t from, const std::string& client_id = "test") {
    const Ticket ticket = send(fetch_request("doors", from), 12, client_id);
    return response<wire::FetchResponse>(ticket, 12).topics.at(0).partitions.at(0).error_code;
  }

 private:
  std::uint32_t ids_ = 0;
};

// The bucket reads so where a topic that was once compacted has no batch from offset 5 to its end at 9.
TEST_F(Fences, AHoleAtTheEndOfTheBucketIsPassedLikeOne) {
  record::Compressor compressor;
  const auto answer = [&](Offset next) {
    const auto read = [next](const tier::ColdFetch&) { return tier::ColdRead{{0, {}, next}, {}}; };
    return read_without_fences(*shard->store().all().front(), {Offset{5}, Offset{9}, 1000, true}, 12, read, compressor)
        .records.found.batches;
  };
  const auto header = record::parse_header(answer(Offset{9}));
  ASSERT_TRUE(header);
  EXPECT_TRUE(header->control());
  EXPECT_EQ(header->next_offset(), Offset{9});
  EXPECT_TRUE(answer(Offset{5}).empty()) << "the bucket has not delivered";
}

TEST_F(Fences, AreLeftOutBeforeAnotherBatchAndAControlBatchAtTheEnd) {
  fence(), event(), fence(), fence(), event(), fence(), fence();
  EXPECT_EQ(batches(send(fetch_request("doors", 0), 12)), "1 4 6c ");
  restart();
  EXPECT_EQ(batches(send(fetch_request("doors", 2), 12)), "4 6c ");
}

TEST_F(Fences, AreServedAsStoredToGateways) {
  event(), fence(), event(), fence();
  EXPECT_EQ(batches(send(fetch_request("doors", 0), 12, "edgelog-gateway")), "0 1 2 3 ");
}

TEST_F(Fences, AtTheEndDoNotEndTheWaitOfAFetch) {
  event(), fence();
  const Ticket waiting = send(fetch_request("doors", 1, 500), 12);
  fence();
  EXPECT_FALSE(answered(waiting));
  event();
  EXPECT_EQ(batches(waiting), "3 ");

  fence();
  const Ticket expiring = send(fetch_request("doors", 4, 500), 12);
  later(milliseconds(500));
  EXPECT_EQ(batches(expiring), "4c ");
}

TEST_F(Fences, ThatFillAResponseDoNotDelayTheEventsBehindThem) {
  fence(), event();
  auto request = fetch_request("doors", 0, 500);
  request.topics[0].partitions[0].partition_max_bytes = 1;
  EXPECT_EQ(batches(send(request, 12)), "0c ");
}

TEST_F(Fences, AtTheEndWidenTheBatchBeforeThemForOldClients) {
  fence();
  EXPECT_EQ(read_as_old_client(0), "");
  event(), fence(), event(), fence(), fence();
  EXPECT_EQ(read_as_old_client(0), "1 3-5 ");
  EXPECT_EQ(read_as_old_client(4), "3-5 ");
  EXPECT_EQ(read_as_old_client(5), "3-5 ");
  EXPECT_EQ(read_as_old_client(6), "");
  EXPECT_EQ(batches(send(fetch_request("doors", 3), 10, "edgelog-gateway"), 10), "3 4 5 ");

  const Ticket waiting = send(fetch_request("doors", 4, 500), 10);
  EXPECT_FALSE(answered(waiting));
  event();
  EXPECT_EQ(batches(waiting, 10), "6 ");
}

TEST_F(Fences, RepeatNoBatchForTheVersionsOfKafkaGo) {
  event(), fence();
  for (const wire::Version version : {wire::Version{5}, wire::Version{10}}) {
    EXPECT_EQ(read_as_old_client(0, version), "0-1 ");
    EXPECT_EQ(read_as_old_client(1, version), "");
  }
}

TEST_F(Fences, NeverKeepAnOldClientFromTheEventsBehindThem) {
  fence(), fence(), fence(), event();
  auto request = fetch_request("doors", 0, 500);
  request.topics[0].partitions[0].partition_max_bytes = 1;
  EXPECT_EQ(batches(send(request, 4), 4), "3 ");
}

TEST_F(Fences, ThatWereDeletedPutNoConsumerOutOfRange) {
  event(), fence(), event(), fence(), fence();
  delete_before(5);
  restart();
  EXPECT_EQ(earliest("test"), 3);
  EXPECT_EQ(batches(send(fetch_request("doors", 3), 12)), "4c ");
  EXPECT_EQ(error_at(2), ErrorCode::offset_out_of_range);
  EXPECT_EQ(error_at(1), ErrorCode::offset_out_of_range);
  EXPECT_EQ(earliest("edgelog-gateway"), 5);
  EXPECT_EQ(error_at(3, "edgelog-gateway"), ErrorCode::offset_out_of_range);
  event();
  EXPECT_EQ(batches(send(fetch_request("doors", 3), 12)), "5 ");
  EXPECT_EQ(read_as_old_client(4), "5 ");
  delete_before(6);
  EXPECT_EQ(error_at(3), ErrorCode::offset_out_of_range);
}

TEST_F(Fences, AreNotConfusedWithTheLastEpochOfAnotherProducer) {
  const auto id = ask<wire::InitProducerIdResponse>(wire::InitProducerIdRequest{}).producer_id;
  ASSERT_EQ(produce("doors", {id, uplink::fence_epoch.value(), 0}).error_code, ErrorCode::none);
  EXPECT_EQ(batches(send(fetch_request("doors", 0), 12)), "0 ");
}

}  // namespace
}  // namespace edgelog::broker
