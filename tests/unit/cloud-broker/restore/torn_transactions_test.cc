#include "cloud-broker/restore/torn_transactions.h"

#include <gtest/gtest.h>

#include "common/record/check.h"
#include "tests/support/batches.h"

namespace edgelog::restore {
namespace {

namespace transaction = broker::transaction;

constexpr ProducerId teller{42};
constexpr WallMillis decided_at{10'000'000};

// The coordinator's record at that offset of its log.
Buffer logged(transaction::Phase phase, std::int64_t offset) {
  transaction::State state;
  state.producer.id = teller;
  state.phase = phase;
  state.started = state.updated = decided_at;
  state.partitions = {{Uuid{}, PartitionIndex{0}}};
  const transaction::Record stored{"teller", state};
  Buffer batch = testing::make_batch({.key = std::string(as_text(transaction::encode_key(stored))),
                                      .value = std::string(as_text(*transaction::encode_value(stored)))});
  record::stamp(batch, Offset{offset}, LeaderEpoch{1});
  return batch;
}

// Of three commits, those that are aborted if the partition has only the first so many.
std::vector<int> aborted_commits(int uploaded, int in_file) {
  TornTransactions torn(decided_at, [uploaded](const auto&, ProducerId, broker::tier::Decision at, WallMillis) {
    return at.offset < Offset{2 * uploaded};
  });
  torn.begin_partition({LeaderEpoch{1}, Offset{2 * in_file}});
  for (int commit = 0; commit < 3; ++commit) {
    EXPECT_TRUE(torn.add(logged(transaction::Phase::ongoing, 2 * commit)));
    EXPECT_TRUE(torn.add(logged(transaction::Phase::prepare_commit, 2 * commit + 1)));
  }
  torn.end_partition();
  std::vector<int> aborted;
  for (int commit = 0; commit < 3; ++commit)
    if (torn.aborts(teller, {LeaderEpoch{1}, Offset{2 * commit + 1}})) aborted.push_back(commit);
  return aborted;
}

TEST(TornTransactionsTest, AProducerGoesBackToItsFirstCommitThatAPartitionLacks) {
  EXPECT_EQ(aborted_commits(3, 0), std::vector<int>{});
  EXPECT_EQ(aborted_commits(1, 0), (std::vector<int>{1, 2}));
}

TEST(TornTransactionsTest, WhatTheFileHasDecidedStays) { EXPECT_EQ(aborted_commits(0, 2), std::vector<int>{2}); }

}  // namespace
}  // namespace edgelog::restore
