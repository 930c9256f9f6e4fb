// What Fetch shows of agents' fences.
#include "tests/unit/cloud-broker/server/handlers/shard_world.h"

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
  // The offset of each batch in a response; a "c" marks a control batch.
  std::string batches(Ticket ticket) {
    settle();
    Bytes rest = *response<wire::FetchResponse>(ticket, 12).topics.at(0).partitions.at(0).records;
    std::string listed;
    while (const auto header = record::parse_header(rest)) {
      EXPECT_EQ(record::compute_crc(rest.first(header->total_bytes())), header->crc);
      listed += std::to_string(header->base_offset.value()) + (header->control() ? "c " : " ");
      rest = rest.subspan(header->total_bytes());
    }
    return listed;
  }

 private:
  std::uint32_t ids_ = 0;
};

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

TEST_F(Fences, AreNotConfusedWithTheLastEpochOfAnotherProducer) {
  const auto id = ask<wire::InitProducerIdResponse>(wire::InitProducerIdRequest{}).producer_id;
  ASSERT_EQ(produce("doors", {id, uplink::fence_epoch.value(), 0}).error_code, ErrorCode::none);
  EXPECT_EQ(batches(send(fetch_request("doors", 0), 12)), "0 ");
}

}  // namespace
}  // namespace edgelog::broker
