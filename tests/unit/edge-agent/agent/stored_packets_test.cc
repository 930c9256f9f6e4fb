#include "edge-agent/agent/stored_packets.h"

#include <gtest/gtest.h>

#include <functional>
#include <random>
#include <vector>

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

// A server that numbers its messages from 1, and an agent that stores those which it does not recognise.
class Resends : public ::testing::Test {
 protected:
  // Returns how many of the messages the agent has stored.
  int send(int first, int last, bool resent = false) {
    int stored = 0;
    std::vector<StoredPackets::Packet> held;
    for (int number = first; number <= last; ++number) {
      held.push_back({static_cast<std::uint16_t>((number - 1) % 65'535 + 1), digest(number), resent});
      if (packets.needs_longer(held, number == last)) continue;
      int its_number = number - static_cast<int>(held.size());
      for (const StoredPackets::Packet& packet : std::exchange(held, {})) stored += pass(packet, ++its_number) ? 1 : 0;
      doubles += packets.take_doubles();
      if (number % per_commit == 0 || number == last) commit();
    }
    return stored;
  }
  bool pass(const StoredPackets::Packet& packet, int number) {
    const bool is_known = packets.has(packet), is_stored = !is_known && is_event(number);
    packets.passed(packet, is_known || is_stored);
    return is_stored;
  }
  void commit() {
    const auto change = packets.take_change();
    if (!change) return;
    if (change->replaces) rows.clear();
    rows.push_back(change->entries);
    written += change->entries.size();
  }
  void kill() {
    packets = StoredPackets();
    for (const std::string& row : rows) packets.restore(row);
  }
  int resend(int first, int last) { return kill(), send(first, last, true); }
  void begin(int messages) {
    rows.clear();
    kill();
    send(1, messages);
  }

  std::function<std::uint32_t(int)> digest = [](int number) { return number; };
  std::function<bool(int)> is_event = [](int) { return true; };
  int per_commit = 100;
  StoredPackets packets;
  std::vector<std::string> rows;
  std::size_t written = 0, doubles = 0;
};

TEST_F(Resends, AreRecognisedAsFarBackAsTheWindowAndTheQueueReach) {
  for (const int back : {0, 20'001, 65'000, 65'536, 120'000}) {
    begin(150'000);
    EXPECT_EQ(resend(150'001 - back, 150'010), 10) << back;
  }
}

TEST_F(Resends, AreRecognisedAfterEachOfSeveralKills) {
  begin(70'000);
  EXPECT_EQ(resend(101, 30'000), 0);
  EXPECT_EQ(resend(201, 90'000), 20'000);
  EXPECT_EQ(resend(301, 100'000), 10'000);
}

TEST_F(Resends, AreRecognisedAmongMessagesThatLeaveNothingInTheLog) {
  is_event = [](int number) { return number % 700 == 0; };
  for (const int first : {2'000, 25'000, 60'000}) {
    begin(100'000);
    EXPECT_EQ(resend(first, 100'800), 2) << first;
  }
}

TEST_F(Resends, AreFollowedPastAMessageThatOnlyNowMakesAnEvent) {
  is_event = [](int number) { return number != 100 && number != 200; };
  begin(50'000);
  is_event = [](int) { return true; };
  EXPECT_EQ(resend(100, 50'000), 2);
}

TEST_F(Resends, AreFollowedAcrossIdsThatTheServerSkipped) {
  begin(30'000);
  send(60'001, 70'000);
  EXPECT_EQ(resend(101, 30'000), 0);
  EXPECT_EQ(send(60'001, 70'010, true), 10);
}

TEST_F(Resends, FromFarBackAreStoredUntilOneHasAPayloadOfItsOwn) {
  digest = [](int number) { return number == 110 ? 3 : 1 + number % 2; };
  begin(50'000);
  EXPECT_EQ(resend(101, 109), 9);
  EXPECT_TRUE(packets.is_in_doubt());
  EXPECT_EQ(doubles, 9U);
  EXPECT_EQ(send(110, 50'000, true), 0);
  EXPECT_FALSE(packets.is_in_doubt());
  EXPECT_EQ(send(50'001, 150'000, true), 100'000);
}

TEST_F(Resends, OfRepeatedCardsAreRecognisedByTheirOrder) {
  std::mt19937 random(1);
  std::vector<std::uint32_t> cards(160'000);
  for (std::uint32_t& one : cards) one = 1 + static_cast<std::uint32_t>(random() % 40);
  digest = [&](int number) { return cards.at(static_cast<std::size_t>(number)); };
  for (const int back : {0, 30'000, 65'300, 65'536, 89'000}) {
    begin(100'000);
    EXPECT_EQ(resend(100'001 - back, 100'100), 100) << back;
  }
  begin(100'000);
  EXPECT_EQ(resend(130'001, 150'000), 20'000) << "after skipped ids";
  EXPECT_EQ(doubles, 0U);
}

TEST_F(Resends, OfEqualMessagesAreCountedAsDoubtfulOnlyBeyondTheWindow) {
  digest = [](int) { return 7; };
  begin(70'000);
  EXPECT_EQ(resend(69'001, 80'000), 10'000);
  EXPECT_EQ(doubles, 0U);
  EXPECT_EQ(resend(10'001, 80'000), 65'535);
  EXPECT_EQ(doubles, 65'535U);
}

TEST_F(Resends, NeverIncludeEqualMessagesAfterSkippedIds) {
  digest = [](int) { return 7; };
  for (const int skipped : {0, 600, 30'000, 45'000}) {
    begin(100'000);
    EXPECT_EQ(resend(100'001 + skipped, 200'000 + skipped), 100'000) << skipped;
  }
}

TEST_F(Resends, NeverIncludePayloadsThatComeRoundWithTheirIds) {
  digest = [](int number) { return 1 + number % 65'535; };
  for (const int ignored : {0, 499, 500, 19'999}) {
    is_event = [=](int number) { return number <= 65'535 - ignored || number > 65'535; };
    begin(65'535);
    EXPECT_EQ(resend(65'536, 140'000), 74'465) << ignored;
  }
}

TEST_F(Resends, NeverIncludeTheMessagesOfANewSession) {
  begin(30'000);
  packets.forget();
  commit();
  EXPECT_EQ(resend(1, 100), 100);
}

TEST_F(Resends, NeverIncludeANewMessageWhereverTheKillsFall) {
  for (const std::uint32_t payloads : {2U, 50'000U}) {
    std::mt19937 random(payloads);
    std::vector<std::uint32_t> digests(700'000);
    for (std::uint32_t& one : digests) one = 1 + static_cast<std::uint32_t>(random() % payloads);
    digest = [&](int number) { return digests.at(static_cast<std::size_t>(number)); };
    is_event = [&](int number) { return digest(number) % 5 != 0; };
    const auto up_to = [&](int most) { return static_cast<int>(random() % static_cast<unsigned>(most + 1)); };
    begin(10);
    for (int read = 0, newest = 10; newest < 290'000;) {
      read += up_to(newest - read);
      resend(read + 1, newest);
      const int first = newest + 1;
      newest += 1 + up_to(100'000);
      int events = 0;
      for (int number = first; number <= newest; ++number) events += is_event(number) ? 1 : 0;
      ASSERT_EQ(send(first, newest, true), events) << payloads << " payloads, resent from " << read;
    }
  }
}

TEST_F(Resends, CostLittleRoomAndFewWrites) {
  send(1, 1'000'000);
  std::size_t bytes = 0;
  for (const std::string& row : rows) bytes += row.size();
  EXPECT_LE(bytes, 1'600'000U);
  EXPECT_LE(written, 12'000'000U);
  per_commit = 1;
  send(1'000'001, 1'050'000);
  EXPECT_LE(rows.size(), 20'000U);
}

}  // namespace
}  // namespace edgelog::agent
