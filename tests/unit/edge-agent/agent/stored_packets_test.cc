#include "edge-agent/agent/stored_packets.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

class StoredPacketsTest : public ::testing::Test {
 protected:
  // All messages are equal.
  void pass(int first, int last, bool stored = true) {
    for (int number = first; number <= last; ++number) {
      packets.passed({static_cast<std::uint16_t>((number - 1) % 65'535 + 1), 7}, stored);
      const auto change = packets.take_change();
      if (change && change->replaces) entries.clear();
      if (change) entries += change->entries;
    }
  }
  void restart() {
    packets = StoredPackets();
    packets.restore(entries);
  }

  StoredPackets packets;
  std::string entries;
};

TEST_F(StoredPacketsTest, OnlyTheResendOfAStoredMessageIsKnownAfterAKill) {
  pass(1, 1, false);
  EXPECT_EQ(entries, "");
  pass(2, 3);
  restart();
  packets.passed({1, 7, true}, false);
  EXPECT_TRUE(packets.has({2, 7, true}));
  EXPECT_TRUE(packets.has({3, 7, true}));
  EXPECT_FALSE(packets.has({3, 7, false}));
  EXPECT_FALSE(packets.has({3, 8, true}));
  EXPECT_FALSE(packets.has({4, 7, true}));
}

TEST_F(StoredPacketsTest, AnIdIsForgottenBeforeItComesRoundAgain) {
  pass(1, 65'540);
  EXPECT_LE(entries.size(), 240'000U);
  restart();
  EXPECT_TRUE(packets.has({65'535, 7, true}));
  EXPECT_TRUE(packets.has({5, 7, true}));
  EXPECT_FALSE(packets.has({6, 7, true}));
  pass(6, 45'000, false);
  restart();
  EXPECT_FALSE(packets.has({5, 7, true}));
}

TEST_F(StoredPacketsTest, AServerThatReusesIdsLosesNoEqualMessage) {
  pass(1, 2);
  pass(1, 2);
  restart();
  EXPECT_FALSE(packets.has({1, 7, true}));
}

TEST_F(StoredPacketsTest, ANewSessionBeginsAgain) {
  pass(1, 9);
  packets.disconnected();
  pass(1, 2);
  restart();
  EXPECT_TRUE(packets.has({2, 7, true}));
  EXPECT_FALSE(packets.has({3, 7, true}));
}

}  // namespace
}  // namespace edgelog::agent
