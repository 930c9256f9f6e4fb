#include <gtest/gtest.h>

#include "cloud-broker/partition/partition_log.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

class OldAborts : public ::testing::Test, public testing::StoreWorld {
 protected:
  Partition& log() { return *store->find(testing::partition_id(1)); }
  void write(int producer) {
    Buffer batch = testing::make_batch(
        {.producer = ProducerId{producer}, .epoch = 0, .sequence = sequences[producer]++, .transactional = true});
    ASSERT_EQ(log().append(batch, Appender::client, wall).error, 0);
  }
  void end(int producer, bool commits) {
    Buffer batch = record::marker_batch({ProducerId{producer}, ProducerEpoch{0}, commits, LeaderEpoch{1}, log().end()},
                                        1, compressor);
    ASSERT_EQ(log().append(batch, Appender::coordinator, wall).error, 0);
  }
  // The producers whose record at this offset a consumer would hide.
  std::set<std::int64_t> hidden_at(std::int64_t offset) {
    std::set<std::int64_t> producers;
    const auto ranges = log().aborted(Offset{offset}, Offset{offset + 1});
    for (const AbortedRange& range : *ranges) producers.insert(range.producer.value());
    return producers;
  }

  std::map<int, std::int32_t> sequences;
  record::Compressor compressor;
};

TEST_F(OldAborts, APartitionBeyondItsLimitTakesTransactionsAndStillHidesTheOldestAborts) {
  config.aborted_ranges_max = 5;
  open();
  create(1, {.retention_ms = -1, .segment_bytes = 1'000});
  write(2);  // offset 0: both stay open for long
  write(3);
  for (int round = 0; round < 30; ++round) {
    write(1);  // offset 2 + 2 * round
    end(1, round % 3 == 0);
    commit();
  }
  end(2, false);
  end(3, true);
  for (int round = 0; round < 10; ++round) {
    write(4);
    end(4, false);
  }
  commit();
  EXPECT_TRUE(store->identity().features.contains("many_aborts"));
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(log().producers().transactions().aborted_count(), 5U);
    EXPECT_TRUE(hidden_at(0).contains(2));
    EXPECT_TRUE(hidden_at(0).contains(2)) << "from what the first search remembered";
    EXPECT_FALSE(hidden_at(1).contains(3));
    for (int round = 0; round < 30; ++round) EXPECT_EQ(hidden_at(2 + 2 * round).contains(1), round % 3 != 0) << round;
    power_cut(testing::Survival::nothing);
    open();
  }
}

TEST(OldAbortsInMemory, AMillionAbortsRefuseNothing) {
  Transactions transactions;
  record::BatchHeader batch{.attributes = record::attribute::transactional,
                            .producer_id = ProducerId{1},
                            .producer_epoch = ProducerEpoch{0},
                            .count = 1};
  for (std::int64_t n = 0; n < 1'100'000; ++n) {
    batch.base_offset = Offset{2 * n};
    ASSERT_EQ(transactions.check(batch), 0) << n;
    transactions.apply(batch);
    batch.base_offset = Offset{2 * n + 1};
    transactions.apply(batch, {ProducerId{1}, ProducerEpoch{0}, false, LeaderEpoch{1}, Offset{n}});
    transactions.limit_aborted(StoreConfig{}.aborted_ranges_max);
    transactions.stabilize(batch.base_offset + 1);
  }
  EXPECT_EQ(transactions.aborted_count(), 1'000'000U);
  EXPECT_EQ(transactions.oldest_abort(), Offset{200'001});
}

}  // namespace
}  // namespace edgelog::broker
