#include "gateway/core/assemblies.h"

#include <gtest/gtest.h>

#include "common/record/crc32c.h"

namespace edgelog::gateway {
namespace {

class AssembliesTest : public ::testing::Test {
 protected:
  static Buffer batch_of(std::size_t size, int first = 0) {
    Buffer bytes(size);
    for (std::size_t i = 0; i < size; ++i)
      bytes[i] = static_cast<std::byte>((i + static_cast<std::size_t>(first)) % 251);
    return bytes;
  }
  static uplink::Piece piece_of(const Buffer& batch, std::size_t from, std::size_t to) {
    return {{static_cast<std::int32_t>(record::crc32c(batch)), 7},
            PartitionIndex{0},
            static_cast<std::int32_t>(batch.size()),
            static_cast<std::int32_t>(from),
            3,
            Bytes(batch).subspan(from, to - from)};
  }
  Assemblies::Outcome take(const uplink::Piece& piece, const std::string& agent = "a1",
                           const std::string& topic = "t") {
    return assemblies.take(now, agent, topic, piece);
  }
  // What the receipt says, or nothing.
  static std::optional<std::int32_t> told(const Assemblies::Outcome& outcome) {
    return outcome.receipt ? std::optional(outcome.receipt->has.bytes) : std::nullopt;
  }
  // Each site begins a batch of the largest size, until one finds no room.
  int fill() {
    int sites = 0;
    while (!take(piece_of(largest, 0, 1), "site-" + std::to_string(sites)).receipt) ++sites;
    return sites;
  }

  Instant now{};
  Assemblies assemblies{{.batch_bytes_max = 20'000, .bytes_max = 200'000, .site_bytes_max = 50'000}};
  const Buffer small = batch_of(1000), largest = batch_of(20'000);
};

TEST_F(AssembliesTest, OverlapsAreHarmlessAndAHoleSaysWhereToContinue) {
  EXPECT_EQ(told(take(piece_of(small, 300, 600))), 0);
  EXPECT_FALSE(take(piece_of(small, 0, 300)).receipt);
  const auto hole = take(piece_of(small, 600, 1000));
  EXPECT_EQ(told(hole), 300);
  EXPECT_FALSE(hole.batch);
  EXPECT_FALSE(take(piece_of(small, 100, 700)).receipt);
  EXPECT_EQ(assemblies.of("a1").at(0).bytes, 700);
  EXPECT_TRUE(assemblies.of("a2").empty());
  EXPECT_EQ(take(piece_of(small, 600, 1000)).batch, small);
}

TEST_F(AssembliesTest, ADamagedPieceCostsAResendAndIsNeverForwarded) {
  const Buffer other = batch_of(1000, 1);
  uplink::Piece damaged = piece_of(small, 0, 500);
  damaged.bytes = Bytes(other).first(500);
  take(damaged);
  const auto last = take(piece_of(small, 500, 1000));
  EXPECT_FALSE(last.batch);
  EXPECT_EQ(told(last), 0);
  EXPECT_EQ(take(piece_of(small, 0, 1000)).batch, small);
}

TEST_F(AssembliesTest, OnlyALastPieceForwardsAFinishedBatchAgain) {
  EXPECT_TRUE(take(piece_of(small, 0, 1000)).batch);
  EXPECT_FALSE(take(piece_of(small, 1000, 1000)).batch);  // too soon
  now = now + seconds(5);
  EXPECT_FALSE(take(piece_of(small, 0, 500)).batch);
  EXPECT_EQ(take(piece_of(small, 1000, 1000)).batch, small);
  now = now + seconds(600);
  assemblies.expire(now);
  EXPECT_EQ(assemblies.metrics().bytes.value(), 0);
  EXPECT_EQ(told(take(piece_of(small, 1000, 1000))), 0);
}

TEST_F(AssembliesTest, NoSiteCanAddToTheBatchOfAnother) {
  take(piece_of(small, 0, 500));
  EXPECT_EQ(told(take(piece_of(small, 500, 1000), "a2")), 0);
  EXPECT_EQ(told(take(piece_of(small, 500, 1000), "a1", "other")), 0);
}

TEST_F(AssembliesTest, ABatchAboveTheLimitMustComeWhole) {
  EXPECT_EQ(told(take(piece_of(batch_of(20'001), 0, 1))), uplink::PieceReceipt::send_whole);
}

TEST_F(AssembliesTest, OneSiteCannotTakeTheRoomOfOthers) {
  for (int i = 0; i < 100; ++i) take(piece_of(largest, 0, 1), "greedy", "topic-" + std::to_string(i));
  EXPECT_LE(assemblies.metrics().bytes.value(), 50'000);
  EXPECT_EQ(take(piece_of(largest, 0, 20'000)).batch, largest);
}

TEST_F(AssembliesTest, InACrowdThoseWhoBeganFinishAndSmallBatchesStillPass) {
  const int sites = fill();
  EXPECT_EQ(told(take(piece_of(largest, 0, 1), "late")), uplink::PieceReceipt::no_room);
  for (int i = 0; i < sites; ++i)
    EXPECT_TRUE(take(piece_of(largest, 1, 20'000), "site-" + std::to_string(i)).batch) << i;
  EXPECT_FALSE(take(piece_of(largest, 0, 1), "late").receipt);
  now = now + seconds(600);
  assemblies.expire(now);
  fill();
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(take(piece_of(small, 0, 1), "modest-" + std::to_string(i)).receipt) << i;
}

TEST_F(AssembliesTest, AnAbandonedBatchGivesWayAndASlowOneDoesNot) {
  fill();
  now = now + seconds(119);
  take(piece_of(largest, 1, 2), "site-0");
  now = now + seconds(1);
  EXPECT_FALSE(take(piece_of(largest, 0, 1), "late").receipt);
  EXPECT_EQ(assemblies.of("site-0").size(), 1u);
  EXPECT_TRUE(assemblies.of("site-1").empty());
}

}  // namespace
}  // namespace edgelog::gateway
