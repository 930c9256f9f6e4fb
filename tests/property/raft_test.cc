// Raft groups with crashes, partitions and lost messages. RAFT_SEEDS=N runs more of them.
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/property/raft_group.h"

namespace edgelog::raft {
namespace {

std::uint64_t seeds() {
  const char* const wanted = std::getenv("RAFT_SEEDS");
  return wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : 300;
}

TEST(RaftProperty, GroupsKeepWhatIsCommittedAndRecover) {
  std::size_t committed = 0, epochs = 0;
  for (std::uint64_t seed = 0; seed < seeds(); ++seed) {
    Group group(seed % 4 == 3 ? 5 : 3, seed, {});
    ASSERT_EQ(group.run(3000), "") << "seed " << seed;
    ASSERT_EQ(group.settle(), "") << "seed " << seed;
    committed += group.committed();
    epochs += group.epochs();
  }
  EXPECT_GT(committed, 20 * seeds());  // otherwise it proves nothing
  EXPECT_GT(epochs, 5 * seeds());
}

TEST(RaftProperty, ReplicasThatLoseTheirDisksComeBack) {
  for (std::uint64_t seed = 0; seed < seeds(); ++seed) {
    Group group(std::max<std::size_t>(3, 2 + seed % 4), seed, {.losses_per_mille = 5});
    ASSERT_EQ(group.run(3000), "") << "seed " << seed;
    ASSERT_EQ(group.settle(), "") << "seed " << seed;
  }
}

TEST(RaftProperty, DamagedReplicasVoteWithoutLosingWhatIsCommitted) {
  for (std::uint64_t seed = 0; seed < seeds(); ++seed) {
    Group group(3, seed, {.damage_per_mille = 10});
    ASSERT_EQ(group.run(3000), "") << "seed " << seed;
    ASSERT_EQ(group.settle(), "") << "seed " << seed;
  }
}

TEST(RaftProperty, VotersChange) {
  for (std::uint64_t seed = 0; seed < seeds(); ++seed) {
    Group group(seed % 2 == 0 ? 3 : 4, seed, {.changes_per_mille = 20});
    ASSERT_EQ(group.run(3000), "") << "seed " << seed;
    ASSERT_EQ(group.settle(), "") << "seed " << seed;
  }
}

TEST(RaftProperty, FollowersSkipDeletedRecordsWhileDisksAreLostOrVotersChange) {
  std::size_t skips = 0;
  for (std::uint64_t seed = 0; seed < seeds(); ++seed) {
    const GroupFaults losses{.losses_per_mille = 5, .skips_percent = 100};
    const GroupFaults changes{.changes_per_mille = 20, .skips_percent = 100};
    Group group(seed % 4 == 3 ? 4 : 3, seed, seed % 2 == 0 ? losses : changes);
    ASSERT_EQ(group.run(3000), "") << "seed " << seed;
    ASSERT_EQ(group.settle(), "") << "seed " << seed;
    skips += group.skips();
  }
  EXPECT_GT(skips, seeds() / 2);
}

// How many seeds a deliberately wrong variant survives.
std::uint64_t first_caught(const GroupFaults& faults) {
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    Group group(3, seed, faults);
    if (!group.run(3000).empty()) return seed;
  }
  return 2000;
}

TEST(RaftProperty, WrongVariantsAreCaught) {
  EXPECT_LT(first_caught({.count_old_epochs = true}), 2000U);
  EXPECT_LT(first_caught({.crashes_per_mille = 30, .idle_percent = 90, .drop_markers = true}), 2000U);
  EXPECT_LT(first_caught({.forget_floors = true, .damage_per_mille = 10}), 2000U);
  EXPECT_LT(first_caught({.fetch_before_flush = true}), 2000U);
  EXPECT_LT(first_caught({.losses_per_mille = 5, .forget_losses = true}), 2000U);
  EXPECT_LT(first_caught({.changes_per_mille = 50, .change_early = true}), 2000U);
  EXPECT_LT(first_caught({.losses_per_mille = 5, .ask_nobody = true}), 2000U);
  EXPECT_LT(first_caught({.changes_per_mille = 50, .skips_percent = 50, .forget_floors = true}), 2000U);
}

}  // namespace
}  // namespace edgelog::raft
