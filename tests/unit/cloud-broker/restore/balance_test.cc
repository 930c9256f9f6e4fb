#include <gtest/gtest.h>

#include "cloud-broker/restore/committed.h"
#include "cloud-broker/restore/plan_balance.h"
#include "common/record/transaction_marker.h"

namespace edgelog::restore {
namespace {

// Each line with single spaces.
std::vector<std::string> table_of(const std::vector<Balance>& partitions) {
  std::vector<std::string> lines = balance_lines(partitions, [](std::int64_t ms) { return "T" + std::to_string(ms); });
  lines.erase(lines.begin());
  for (std::string& line : lines) {
    line.erase(std::unique(line.begin(), line.end(), [](char a, char b) { return a == ' ' && b == ' '; }), line.end());
    line.erase(0, 1);
  }
  return lines;
}
using TableLines = std::vector<std::string>;

TEST(BalanceTable, SumsPartitionsAndPutsLossesFirstAndInternalTopicsOnOneLine) {
  EXPECT_EQ(
      table_of({{"__consumer_offsets", 5, 5},
                {"edgelog.fleet", 2, 2},
                {"climate", 10, 10},
                {"doors", 1'000'000, 999'000, 1000, 70},
                {"doors", 7, 3, 4, 50}}),
      (TableLines{"doors 1,000,007 999,003 1,004 since T50", "climate 10 10 none", "(internal topics) 7 7 none"}));
}

TEST(BalanceTable, NeverShowsWhatIsUnknownAsZero) {
  EXPECT_EQ(table_of({{.topic = "a", .now = -1, .uncounted = true, .uncounted_after_ms = 9},
                      {.topic = "b", .now = -1, .afterwards = -1, .uncounted = true},
                      {"b", 4, 4}}),
            (TableLines{"a ? 0 any after T9", "b 4+? 4+? an unknown number"}));
}

TEST(BalanceTable, FoldsManyTopicsButNoneThatLosesEvents) {
  std::vector<Balance> all;
  for (int i = 0; i < 100; ++i) all.push_back({"t" + std::to_string(i), 1, i < 30 ? 0 : 1, i < 30 ? 1 : 0});
  const TableLines lines = table_of(all);
  ASSERT_EQ(lines.size(), 31U);
  EXPECT_EQ(lines.back(), "(70 more topics) 70 70 none");
}

class PlanBalance : public ::testing::Test {
 protected:
  static constexpr Uuid doors{std::byte{7}};
  const broker::TierKey key{doors, PartitionIndex{0}};

  // The file has the offsets 0 to 999 of epoch 5.
  PlanBalance() {
    const broker::TopicRecord topic{"doors", broker::TopicRecord::Value{doors, 1, {}}};
    const broker::EncodedMetadata encoded = broker::encode(topic);
    EXPECT_TRUE(file.metadata.add(encoded.key, Bytes(*encoded.value)));
    file.heading = {WallMillis{77}, "cluster", {NodeId{1}}, LeaderEpoch{5}, {}};
    file.held[key] = {Offset{0}, Offset{0}, Offset{1000}};
    file.epochs[key] = {{LeaderEpoch{5}, Offset{0}, Offset{1000}}};
    plan = make_plan({&file, nullptr}, {}, "new");
    log.controller.replay(topic);
    log.time_at = [](const broker::TierKey&, Offset offset) { return offset.value(); };
  }
  void log_has(int end, int epoch_from = 0) {
    log.partitions[key] = {Offset{0}, Offset{end}, {{LeaderEpoch{5}, Offset{0}, {}}}};
    if (epoch_from > 0) log.partitions[key].epochs.push_back({LeaderEpoch{2000}, Offset{epoch_from}, {}});
  }
  std::string row() { return table_of(balance_of(plan, &file, {&log})).at(0); }

  Outline file;
  Plan plan;
  Holdings log;
};

TEST_F(PlanBalance, CountsTheEventsBehindTheFile) {
  log_has(1000);
  EXPECT_EQ(row(), "doors 1,000 1,000 none");
  log_has(2234, 1500);
  EXPECT_EQ(row(), "doors 2,234 1,000 1,234 since T1000");
}

TEST_F(PlanBalance, CountsTheEventsThatFollowedAnEarlierRestoreAtTheSameOffsets) {
  log_has(700, 500);
  EXPECT_EQ(row(), "doors 700 1,000 200 since T500, and any after T77");
}

TEST_F(PlanBalance, ALogThatIsAbsentOrUnreadableProvesNothing) {
  EXPECT_EQ(table_of(balance_of(plan, &file, {})).at(0), "doors 0 1,000 any after T77");
  EXPECT_EQ(table_of(balance_of(plan, &file, {nullptr, true})).at(0), "doors ? 1,000 any after T77");
  EXPECT_EQ(row(), "doors ? 1,000 any after T77");  // Other brokers have the partition.
}

TEST_F(PlanBalance, ATopicThatWasMadeAgainLosesAllItsEvents) {
  const Uuid later{std::byte{8}};
  log.controller.replay(broker::TopicRecord{"doors", std::nullopt});
  log.controller.replay(broker::TopicRecord{"doors", broker::TopicRecord::Value{later, 1, {}}});
  log.partitions[{later, PartitionIndex{0}}] = {Offset{0}, Offset{30}};
  EXPECT_EQ(row(), "doors 30 1,000 30 since T0, and any after T77 (created after the backup)");
}

TEST_F(PlanBalance, AResultThatLacksEventsBreaksThePromise) {
  EXPECT_EQ(broken_promises(plan, plan, log), TableLines{"doors-0 is missing or damaged"});
  log_has(990);
  EXPECT_EQ(broken_promises(plan, plan, log), TableLines{"doors-0 lacks 10 of the events that were promised"});
  log_has(1000);
  EXPECT_TRUE(broken_promises(plan, plan, log).empty());
}

TEST(Committed, OnlyTransactionsThatCommittedOrWereDecidedAreShown) {
  CommittedBatches batches;
  record::Compressor compressor;
  std::vector<record::BatchHeader> headers;
  const auto write = [&](std::int64_t producer, bool transactional = true) {
    record::BatchHeader& header = headers.emplace_back();
    header.base_offset = Offset{std::ssize(headers)};
    header.producer_id = ProducerId{producer};
    header.attributes = transactional ? record::attribute::transactional : std::int16_t{0};
    batches.add({}, header, 10);
  };
  const auto end = [&](std::int64_t producer, bool commit) {
    const Buffer marker = record::marker_batch({ProducerId{producer}, ProducerEpoch{0}, commit}, 0, compressor);
    headers.push_back(*record::parse_header(marker));
    headers.back().base_offset = Offset{std::ssize(headers)};
    batches.add(marker, headers.back(), 0);
  };
  write(1), end(1, true), write(1), write(2), write(9, false), write(1), end(1, false), end(2, true);
  write(1), end(1, true), write(3), write(4);
  batches.finish({ProducerId{3}});
  std::string shown;
  for (const record::BatchHeader& header : headers) shown += header.control() ? '|' : batches.shows(header) ? '+' : '-';
  EXPECT_EQ(shown, "+|-++-||+|+-");
  EXPECT_EQ(batches.events(), 50);
  EXPECT_EQ(batches.aborted_events(), 30);
}

}  // namespace
}  // namespace edgelog::restore
