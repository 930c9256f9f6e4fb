#include <gtest/gtest.h>

#include <map>

#include "cloud-broker/partition/partition_log.h"
#include "common/record/check.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

class PartitionTransactions : public ::testing::Test, public testing::StoreWorld {
 protected:
  void SetUp() override {
    config.replicated = true;
    config.maintenance_interval = seconds(1);
    open();
    create(1, settings).begin_epoch(LeaderEpoch{1}, {NodeId{1}, NodeId{2}, NodeId{3}});
  }
  Partition& log() { return *store->find(testing::partition_id(1)); }
  void write(int producer, const std::string& value) {
    Buffer batch = testing::make_batch({.producer = ProducerId{producer},
                                        .epoch = 0,
                                        .sequence = sequences[producer]++,
                                        .key = "key",
                                        .value = value,
                                        .transactional = true});
    ASSERT_EQ(log().append(batch, Appender::client, wall).error, 0);
  }
  AppendResult mark(int producer, bool commits, int decision) {
    record::Compressor compressor;
    Buffer batch = record::marker_batch(
        {ProducerId{producer}, ProducerEpoch{0}, commits, coordinator_epoch, Offset{decision}}, 1, compressor);
    return log().append(batch, Appender::coordinator, wall);
  }
  void replicate() {
    commit();
    log().commit(log().end());
    if (all_follow) log().log().set_kept_by_all(log().end());
  }
  // Each round closes a segment, compacts, and takes a checkpoint.
  void maintain(int rounds) {
    for (int round = 0; round < rounds; ++round) {
      append(log(), {.value_bytes = 300, .key = "filler"});
      replicate();
      tick(seconds(2));
      idle_checkpoint();
    }
  }
  void restart() {
    power_cut(testing::Survival::nothing);
    open();
    log().set_settings(settings);
    replicate();
  }
  // The transactional records and markers in the log.
  std::string contents() {
    std::string text;
    for (Offset at = log().log_start(); at < log().committed();) {
      const ReadResult read = log().read(at, 1, true, log().committed());
      const record::BatchHeader header = record::parse_header(read.batches).value();
      record::RecordView view;
      if (const auto marker = record::parse_marker(read.batches))
        text += marker->commit ? "COMMIT " : "ABORT ";
      else if (header.transactional() &&
               record::RecordReader(Bytes(read.batches).subspan(record::header_bytes), header.count).next(view))
        text += std::string(as_text(*view.value)) + " ";
      at = read.next;
    }
    return text;
  }
  std::size_t aborted_ranges() { return log().aborted(Offset{0}, log().end())->size(); }

  TopicSettings settings{.cleanup_delete = false,
                         .cleanup_compact = true,
                         .segment_bytes = 400,
                         .delete_retention_ms = 1'000,
                         .min_cleanable_dirty_percent = 0};
  std::map<int, std::int32_t> sequences;
  bool all_follow = true;
  LeaderEpoch coordinator_epoch{1};
};

TEST_F(PartitionTransactions, AMarkerCountsOnceCommittedAndTruncationReopensItsTransaction) {
  write(1, "a");
  replicate();
  mark(1, false, 10);
  commit();
  EXPECT_EQ(log().last_stable(), Offset{0});
  store->truncate(log().id(), {LeaderEpoch{1}, Offset{1}}, [] {});
  commit();
  EXPECT_EQ(aborted_ranges(), 0U);
  EXPECT_FALSE(mark(1, false, 10).duplicate);
  replicate();
  EXPECT_EQ(log().last_stable(), Offset{2});
}

TEST_F(PartitionTransactions, ARepeatedMarkerDoesNotEndTheNextTransactionEvenAfterARestart) {
  write(1, "a");
  mark(1, false, 10);
  write(1, "b");
  replicate();
  for (const bool from_snapshot : {false, true}) {
    if (from_snapshot) close();
    restart();
    EXPECT_TRUE(mark(1, false, 10).duplicate);
    EXPECT_EQ(log().last_stable(), Offset{2});
    EXPECT_EQ(aborted_ranges(), 1U);
  }
}

TEST_F(PartitionTransactions, ACoordinatorThatLostTheEndOfItsLogCanStillEndTransactions) {
  mark(1, true, 10);
  coordinator_epoch = LeaderEpoch{2};
  EXPECT_FALSE(mark(1, true, 7).duplicate);
  EXPECT_FALSE(mark(1, true, 8).duplicate);
  EXPECT_TRUE(mark(1, true, 7).duplicate);
}

TEST_F(PartitionTransactions, NeitherAnOpenNorAnAbortedRecordReplacesACommittedOne) {
  write(1, "kept");
  mark(1, true, 10);
  write(2, "undecided");
  maintain(4);
  EXPECT_EQ(contents(), "kept COMMIT undecided ");
  mark(2, false, 11);
  maintain(8);
  EXPECT_EQ(contents(), "kept COMMIT ABORT ");
}

TEST_F(PartitionTransactions, MarkersGoWithTheirRangesOnceEveryReplicaHasThem) {
  all_follow = false;
  for (int number = 0; number < 3; ++number) {
    write(1, std::to_string(number));
    mark(1, number > 0, number);
  }
  maintain(8);
  EXPECT_EQ(contents(), "ABORT COMMIT 2 COMMIT ");
  all_follow = true;
  maintain(2);
  restart();
  EXPECT_EQ(contents(), "2 COMMIT ");
  EXPECT_EQ(aborted_ranges(), 0U);
  EXPECT_EQ(log().last_stable(), log().end());
}

TEST_F(PartitionTransactions, CompactionLeavesRecordsYoungerThanTheMinimumLag) {
  settings.min_compaction_lag_ms = 600'000;
  log().set_settings(settings);
  write(1, "old");
  write(1, "new");
  mark(1, true, 1);
  maintain(3);
  EXPECT_EQ(contents(), "old new COMMIT ");
  tick(seconds(600));
  maintain(1);
  EXPECT_EQ(contents(), "new COMMIT ");
}

TEST_F(PartitionTransactions, AnOpenTransactionOutlivesRetentionAndProducerExpiry) {
  log().set_settings({.retention_ms = 1, .segment_bytes = 400});
  write(1, "a");
  maintain(2);
  tick(seconds(3 * 86'400));
  EXPECT_EQ(log().log_start(), Offset{0});
  EXPECT_EQ(log().producer_count(), 1U);
  mark(1, false, 1);
  maintain(2);
  tick(seconds(3 * 86'400));
  EXPECT_EQ(log().last_stable(), log().log_start());
  EXPECT_TRUE(log().producers().transactions().empty());
}

TEST_F(PartitionTransactions, PagesCarryEveryLastMarkerAndNoOpenTransaction) {
  for (int producer = 1; producer <= 9; ++producer) {
    mark(producer, true, producer);
    if (producer % 3 == 0) write(producer, "open");
  }
  Producers copy;
  for (ProducerId after{INT64_MIN}; after != no_producer;)
    copy.take_over(*Producers::restore(log().producers_after(after, 2, after)), log().end());
  EXPECT_EQ(copy.size(), 3U);
  EXPECT_EQ(copy.transactions().producers().size(), 9U);
  EXPECT_EQ(copy.transactions().stabilize(log().end()), log().end());
}

}  // namespace
}  // namespace edgelog::broker
