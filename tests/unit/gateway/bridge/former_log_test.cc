#include "gateway/bridge/former_log.h"

#include <gtest/gtest.h>

#include "common/record/builder.h"
#include "gateway/bridge/joined_log.h"
#include "tests/unit/gateway/bridge/fake_log.h"

namespace edgelog::gateway {
namespace {

// A log with one partition of "doors", whose batches have one record each.
class DoorsLog : public FakeLog {
 public:
  DoorsLog() {
    add_topic("doors", 1);
    on<wire::FindCoordinatorRequest>([this](LinkId link, const client::Asked&) {
      links.answer(link, wire::FindCoordinatorResponse{.node_id = leader});
    });
    on<wire::DescribeGroupsRequest>([this](LinkId link, const client::Asked&) {
      wire::DescribeGroupsResponse response;
      response.groups.emplace_back().members.resize(gateways);
      links.answer(link, response);
    });
    on<wire::ListOffsetsRequest>([this](LinkId link, const client::Asked& asked) { list_offsets(link, asked); });
    on<wire::FetchRequest>([this](LinkId link, const client::Asked& asked) { fetch(link, asked); });
  }

  ProducerId write(std::uint32_t opening) {
    record::BatchBuilder builder;
    builder.append(1, std::nullopt, as_bytes("x"));
    record::BatchBuilder::Finish how;
    how.producer_id = uplink::make_producer_id("house-1", opening);
    record::Compressor compressor;
    Buffer batch = builder.finish(how, compressor);
    store_big(batch.data(), std::int64_t{std::ssize(batches_)});
    batches_.push_back(std::move(batch));
    return how.producer_id;
  }

  std::size_t gateways = 0;
  Offset start{0}, first_recent{0};

 private:
  void list_offsets(LinkId link, const client::Asked& asked) {
    const std::int64_t at = asked.as<wire::ListOffsetsRequest>().topics[0].partitions[0].timestamp;
    wire::ListOffsetsResponse response;
    response.topics.push_back({"doors", {}});
    response.topics[0].partitions.emplace_back().offset = at == client::earliest_offset ? start
                                                          : at == client::latest_offset ? Offset{std::ssize(batches_)}
                                                                                        : first_recent;
    links.answer(link, response);
  }
  void fetch(LinkId link, const client::Asked& asked) {
    const Offset from = asked.as<wire::FetchRequest>().topics[0].partitions[0].fetch_offset;
    wire::FetchResponse response;
    auto& partition = response.topics.emplace_back().partitions.emplace_back();
    partition.high_watermark = Offset{std::ssize(batches_)};
    partition.records = Bytes(batches_.at(static_cast<std::size_t>(from.value())));
    links.answer(link, response);
  }

  std::vector<Buffer> batches_;
};

class FormerLogTest : public ::testing::Test {
 protected:
  FormerLogTest() {
    joined.add_former(former, before.client);
    after.client.start();
    after.run();
    former.start();
  }
  void run(Duration time) {
    before.run(time, [this] { former.tick(); });
  }
  RangeKnown range() {
    RangeKnown known;
    joined.ask({ReadId{1}, "doors", PartitionIndex{0}}, [&](const RangeKnown& answer) { known = answer; });
    after.run();
    return known;
  }
  RangeRead spot(Offset at) {
    RangeRead read;
    joined.read({ReadId{2}, "doors", PartitionIndex{0}, at, at + 1, true, {}},
                [&](RangeRead answer) { read = std::move(answer); });
    before.run();
    after.run();
    return read;
  }

  DoorsLog before, after;
  std::string state;
  FormerLog former{"edgelog-gateway",
                   {{"*"}},
                   {before.client, before.timer, [] { return WallMillis{1'800'000'000'000}; }},
                   {[this](const std::string& reason) { state = reason; }, [](const std::string&) {}, [] {}}};
  const Generation second{2};
  JoinedLog joined{second, after.client, {}};
};

TEST_F(FormerLogTest, ClosesOnlyAfterItsGatewaysAndTheirLastWrites) {
  before.gateways = 1;
  const ProducerId early = before.write(1);
  run(seconds(30));
  EXPECT_EQ(state, "ready to take over: stop the gateways of the former log");
  before.gateways = 0;
  run(milliseconds(1500));
  EXPECT_FALSE(former.closed());
  const ProducerId late = before.write(2);
  run(seconds(5));
  EXPECT_TRUE(former.closed() && former.has_producer(early) && former.has_producer(late));
  EXPECT_EQ(state, "");

  before.gateways = 1;
  run(seconds(15));
  EXPECT_TRUE(state.starts_with("a gateway writes to the former log again"));
}

TEST_F(FormerLogTest, ReadsOnlyTheLastDay) {
  const ProducerId old = before.write(1), recent = before.write(2);
  before.first_recent = Offset{1};
  run(seconds(5));
  EXPECT_FALSE(former.has_producer(old));
  EXPECT_TRUE(former.has_producer(recent));
}

TEST_F(FormerLogTest, LooksSeeOneLog) {
  before.write(1);
  const ProducerId last_before = before.write(2), first_after = after.write(3);
  before.start = Offset{1};
  run(seconds(5));
  const Offset start = second.former().first_offset() + 1, seam = second.first_offset();
  EXPECT_EQ(range().log_start, start);
  EXPECT_EQ(range().end, seam + 1);
  EXPECT_GT(range().leader_epoch, second.former().for_agents(LeaderEpoch{1'000'000}));
  EXPECT_EQ(spot(start).batches.at(0).producer_id, last_before);
  EXPECT_EQ(spot(start).batches.at(0).base, start);
  EXPECT_EQ(spot(start + 1).next, seam);
  EXPECT_TRUE(spot(start + 1).batches.empty());
  EXPECT_EQ(spot(seam).batches.at(0).producer_id, first_after);

  after.start = Offset{1};
  EXPECT_EQ(range().log_start, seam + 1) << "a hole must not pass for a range without events";
}

}  // namespace
}  // namespace edgelog::gateway
