#include "common/net/segment_size.h"

#include <gtest/gtest.h>

namespace edgelog::io {
namespace {

constexpr Instant now{seconds(1000).value()};
// After a handshake of small writes, a batch gets no acknowledgement.
constexpr PathSigns stuck{.segment_bytes = 1448, .stuck_bytes = 9000, .largest_delivered = 700, .repeats = 5};
constexpr PathSigns silent{.segment_bytes = 1448, .largest_received = 536, .unanswered = seconds(10)};

TEST(SegmentSize, TwoConnectionsThatStallAtALargePacketProveIt) {
  SegmentSize size;
  EXPECT_FALSE(size.is_hopeless(stuck));
  EXPECT_FALSE(size.ended(now, stuck));
  EXPECT_FALSE(size.ended(now, {})) << "another server refuses meanwhile";
  EXPECT_TRUE(size.is_hopeless(stuck));
  EXPECT_TRUE(size.ended(now, stuck));
  EXPECT_EQ(size.bytes(), 1200u);
  EXPECT_TRUE(size.drops_large_packets());
}

TEST(SegmentSize, OneIsEnoughIfLaterPacketsPassedAndTheSmallestSizeIsTheLast) {
  SegmentSize size;
  PathSigns signs = stuck;
  signs.later_delivered = true;
  EXPECT_TRUE(size.is_hopeless(signs));
  EXPECT_TRUE(size.ended(now, signs));
  signs.segment_bytes = 1188;
  EXPECT_TRUE(size.ended(now, signs));
  EXPECT_EQ(size.bytes(), 536u);
  signs.segment_bytes = 524;
  EXPECT_FALSE(size.is_hopeless(signs));
  EXPECT_FALSE(size.ended(now, signs));
  EXPECT_TRUE(size.drops_large_packets());
}

TEST(SegmentSize, OutagesOfAPathThatHasCarriedSuchPacketsChangeNothing) {
  SegmentSize size;
  EXPECT_FALSE(size.ended(now, stuck));
  PathSigns signs = stuck;
  signs.largest_delivered = 9000;
  signs.later_delivered = true;
  for (int outage = 0; outage < 5; ++outage) {
    EXPECT_FALSE(size.is_hopeless(signs));
    EXPECT_FALSE(size.ended(now, signs));
  }
  EXPECT_EQ(size.bytes(), 0u);
}

TEST(SegmentSize, ASilentServerGetsSmallerSegmentsWithoutBlameForThePath) {
  SegmentSize size;
  EXPECT_FALSE(size.ended(now, silent));
  EXPECT_TRUE(size.ended(now, silent));
  EXPECT_EQ(size.bytes(), 1200u);
  PathSigns signs = silent;
  signs.segment_bytes = 1188;
  EXPECT_FALSE(size.ended(now, signs));
  EXPECT_TRUE(size.ended(now, signs)) << "an answer of one segment may be too large for the way back";
  signs.segment_bytes = 524;
  for (int attempt = 0; attempt < 5; ++attempt) EXPECT_FALSE(size.ended(now, signs));
  EXPECT_EQ(size.bytes(), 536u);
  EXPECT_FALSE(size.drops_large_packets());
}

TEST(SegmentSize, AnAnswerOfWhichOnlyTheEndArrivesProvesIt) {
  SegmentSize size;
  PathSigns signs = silent;
  signs.later_received = true;
  EXPECT_TRUE(size.ended(now, signs));
  EXPECT_TRUE(size.drops_large_packets());
}

TEST(SegmentSize, TheFirstConnectionAfterADayTriesTheFullSize) {
  SegmentSize size;
  size.ended(now, stuck);
  size.ended(now, stuck);
  const PathSigns healthy{.segment_bytes = 1188, .largest_delivered = 9000};
  EXPECT_FALSE(size.ended(now + seconds(86'000), healthy));
  EXPECT_TRUE(size.ended(now + seconds(86'400), healthy));
  EXPECT_EQ(size.bytes(), 0u);
  EXPECT_FALSE(size.drops_large_packets());
}

}  // namespace
}  // namespace edgelog::io
