#include "gateway/bridge/tail.h"

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "common/record/builder.h"
#include "common/record/transaction_marker.h"
#include "common/uplink/names.h"
#include "common/wire/offset_for_leader_epoch.h"
#include "gateway/bridge/command_records.h"
#include "tests/unit/gateway/bridge/fake_log.h"

namespace edgelog::gateway {
namespace {

// A fetch at the end of the partition waits.
class TailTest : public ::testing::Test {
 protected:
  TailTest() {
    log.add_topic("setpoints", 1);
    log.on<wire::ListOffsetsRequest>([this](LinkId link, const client::Asked&) {
      wire::ListOffsetsResponse response;
      response.topics.emplace_back().name = "setpoints";
      response.topics[0].partitions.emplace_back().offset = start;
      log.links.answer(link, response);
    });
    log.on<wire::OffsetForLeaderEpochRequest>([this](LinkId link, const client::Asked&) {
      wire::OffsetForLeaderEpochResponse response;
      response.topics.emplace_back().partitions.emplace_back().end_offset = epoch_end;
      log.links.answer(link, response);
    });
    log.on<wire::FetchRequest>([this](LinkId link, const client::Asked& asked) { serve(link, asked); });
    log.client.start();
    log.run();
    tail.follow("setpoints", {});
  }
  void serve(LinkId link, const client::Asked& asked) {
    const auto request = asked.as<wire::FetchRequest>();
    EXPECT_EQ(request.isolation_level, 1);
    if (request.topics[0].partitions[0].fetch_offset == end && request.max_wait_ms.value() > 0) return;
    wire::FetchResponse response;
    response.topics.emplace_back().topic = "setpoints";
    auto& partition = response.topics[0].partitions.emplace_back();
    partition.error_code = error;
    partition.last_stable_offset = end;
    partition.aborted_transactions = aborted;
    partition.records = Bytes(batches);
    log.links.answer(link, response);
  }
  void add_batch(Buffer batch) {
    record::stamp(batch, std::exchange(end, end + 1), LeaderEpoch{1});
    append(batches, batch);
  }
  void add(std::string_view key, ProducerId producer = no_producer, bool transactional = false) {
    record::BatchBuilder builder;
    builder.append(5, as_bytes(key), as_bytes("{}"));
    add_batch(builder.finish({.producer_id = producer, .transactional = transactional}, compressor));
  }
  void run() {
    for (int turn = 0; turn < 3; ++turn)
      log.run(Duration{0}, [this] {
        if (tail.deadline() <= log.timer.now()) tail.tick();
      });
  }
  // Returns the keys of the commands.
  std::string read_from(Offset offset, Uuid topic_id = {}) {
    keys.clear();
    tail.follow("setpoints", {topic_id, {{LeaderEpoch{1}, offset}}});
    run();
    return fmt::format("{}", fmt::join(keys, ""));
  }
  void take(const Tail::Record& record) {
    if (const auto command = read_command(record)) keys.push_back(command->key);
  }

  FakeLog log;
  Tail tail{log.client, log.timer, {[this](const Tail::Record& record) { take(record); }, [] {}}};
  record::Compressor compressor;
  Buffer batches;
  Offset start{0}, end{0}, epoch_end{0};
  wire::ErrorCode error = wire::ErrorCode::none;
  std::vector<wire::FetchResponse::Topic::Partition::Aborted> aborted;
  std::vector<std::string> keys;
};

TEST_F(TailTest, AbortedTransactionsAndTheRecordsOfSitesAreNoCommands) {
  const ProducerId service{7};
  add("ams/aborted", service, true);
  add_batch(record::marker_batch({service, ProducerEpoch{0}, false}, 5, compressor));
  add("ams/committed", service, true);
  add_batch(record::marker_batch({service, ProducerEpoch{0}, true}, 5, compressor));
  add("ams/event", uplink::make_producer_id("ams", 1));
  aborted.push_back({service, Offset{0}});
  run();
  EXPECT_EQ(keys, std::vector<std::string>{"ams/committed"});
  EXPECT_TRUE(tail.read_until("setpoints"));
  add("ams/next");
  run();
  EXPECT_EQ(keys, (std::vector<std::string>{"ams/committed", "ams/next"}));
}

TEST_F(TailTest, APositionDoesNotOutliveItsLeaderEpoch) {
  run();
  log.cluster.topics[0].partitions[0].leader_epoch = LeaderEpoch{1001};
  log.client.refresh_metadata();
  log.run(milliseconds(200));
  add("ams/office");
  run();
  EXPECT_FALSE(tail.follows("setpoints"));
  EXPECT_FALSE(tail.read_until("setpoints"));
  EXPECT_TRUE(keys.empty());
}

class TailPlaceTest : public TailTest {
 protected:
  TailPlaceTest() {
    for (const char* key : {"a", "b", "c", "d"}) add(key);
    epoch_end = end;
  }
};

TEST_F(TailPlaceTest, ReadingBeginsAtThePlace) {
  start = Offset{2};
  EXPECT_EQ(read_from(Offset{2}), "cd");
  EXPECT_FALSE(tail.has_missed_records("setpoints"));
  EXPECT_EQ(tail.place("setpoints"), (fleet::LogPlace{{}, {{LeaderEpoch{1}, end}}}));
}

TEST_F(TailPlaceTest, WhatFollowsARestoreIsReadAlthoughItLiesBeforeThePlace) {
  epoch_end = Offset{1};
  EXPECT_EQ(read_from(Offset{3}), "bcd");
}

TEST_F(TailPlaceTest, APlaceInAnotherTopicMeansTheBeginning) {
  EXPECT_EQ(read_from(Offset{3}, Uuid{std::byte{1}}), "abcd");
}

TEST_F(TailPlaceTest, DeletedRecordsBehindThePlaceAreNoticed) {
  start = Offset{3};
  EXPECT_EQ(read_from(Offset{2}), "d");
  EXPECT_TRUE(tail.has_missed_records("setpoints"));
}

TEST_F(TailTest, ARefusedReadIsNotTakenForTheEnd) {
  error = wire::ErrorCode::topic_authorization_failed;
  run();
  EXPECT_TRUE(tail.is_denied("setpoints"));
  EXPECT_FALSE(tail.read_until("setpoints"));
}

TEST(HandoverRecord, IsStoredAsDocumented) {
  constexpr std::string_view stored =
      R"({"v":1,"topic":"setpoints","site":"ams","agent":"ams-1","run":-7,"declared_ms":5,"epoch":2,"offset":9})";
  const Handover handover{
      {"setpoints", "ams"}, {"ams-1", uplink::RunId{-7}}, {WallMillis{5}, LeaderEpoch{2}, Offset{9}}};
  EXPECT_EQ(handover_json(handover), stored);
  EXPECT_EQ(read_handover(stored), handover);
}

}  // namespace
}  // namespace edgelog::gateway
