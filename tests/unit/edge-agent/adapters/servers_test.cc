#include <gtest/gtest.h>

#include "edge-agent/agent/packet_guess.h"
#include "edge-agent/agent/server_ring.h"
#include "edge-agent/agent/server_watch.h"

namespace edgelog::agent {
namespace {

TEST(ServerRingTest, ReadsHostsWithAndWithoutPorts) {
  EXPECT_EQ(*parse_server("log1", 8883), (ServerName{"log1", 8883}));
  EXPECT_EQ(*parse_server("10.0.0.1:9192", 8883), (ServerName{"10.0.0.1", 9192}));
  EXPECT_EQ(*parse_server("2001:db8::1", 8883), (ServerName{"2001:db8::1", 8883}));
  EXPECT_EQ(*parse_server("[::1]", 8883), (ServerName{"::1", 8883}));
  EXPECT_EQ(*parse_server("[::1]:1", 8883), (ServerName{"::1", 1}));
  for (const char* text : {"", "mqtts://log:8883", "log:0", "log:x", ":1", "[::1", "[]", "a b"})
    EXPECT_FALSE(parse_server(text, 8883)) << text;
}

TEST(ServerRingTest, VisitsEveryAddressWhateverOrderDnsGives) {
  ServerRing ring({{"log", 1}, {"spare", 1}}, 1);
  ring.resolved(0, {"::1", "10.0.0.2", "10.0.0.1"});
  EXPECT_EQ(ring.next().address, "10.0.0.2");
  ring.resolved(0, {"10.0.0.2", "::1", "10.0.0.1"});
  EXPECT_EQ(ring.next().name.host, "spare");
  ring.resolved(0, {});
  EXPECT_EQ(ring.next().address, "::1");
  EXPECT_EQ(ring.next().address, "10.0.0.1");
}

class ServerWatchTest : public ::testing::Test {
 protected:
  static Instant at(int second) { return Instant{} + seconds(second); }
  void connect_and_send(int second, std::size_t bytes = 100) {
    watch.connected(at(second));
    watch.listed(at(second));
    watch.sent(at(second), 1, bytes, "doors");
  }
  ServerWatch watch;
};

TEST_F(ServerWatchTest, LeavesAServerThatHangsIfThereIsAnother) {
  connect_and_send(0);
  EXPECT_FALSE(watch.stall(at(5)));
  EXPECT_TRUE(watch.stall(at(6)));
  EXPECT_FALSE(watch.gives_up(at(6), 1));
  EXPECT_TRUE(watch.gives_up(at(6), 3));
}

TEST_F(ServerWatchTest, RedialsAnOnlyServerThatIsSilentButNotOneWhoseGatewayIs) {
  connect_and_send(0);
  EXPECT_FALSE(watch.gives_up(at(9), 1));
  EXPECT_TRUE(watch.gives_up(at(10), 1));
  connect_and_send(10);
  watch.taken(at(10), 1);
  EXPECT_TRUE(watch.stall(at(1000)));
  EXPECT_FALSE(watch.gives_up(at(1000), 1));
}

TEST_F(ServerWatchTest, AnUploadThatMovesIsWaitedForAndOneThatIsStuckIsNot) {
  connect_and_send(0, 8 << 20);
  for (int second = 1; second <= 100; ++second) {
    watch.transferred(at(second), 2000 * static_cast<std::uint64_t>(second), 60'000);
    EXPECT_FALSE(watch.gives_up(at(second), 1));
  }
  watch.transferred(at(109), 200'000, 60'000);
  EXPECT_FALSE(watch.gives_up(at(109), 1));
  EXPECT_TRUE(watch.gives_up(at(110), 1));
}

TEST(PacketGuessTest, ThreeCutOffsInARowLimitOneSession) {
  PacketGuess guess;
  guess.cut_off(200'000);
  guess.taken(200'000);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(guess.begin_session(), PacketGuess::unlimited);
    guess.taken(100);
    guess.cut_off(200'000);
  }
  EXPECT_EQ(guess.begin_session(), 150'000u);
  guess.cut_off(100);
  EXPECT_EQ(guess.begin_session(), PacketGuess::unlimited);
  EXPECT_TRUE(guess.refused(100'000));
  EXPECT_EQ(guess.begin_session(), 75'000u);
}

TEST_F(ServerWatchTest, TimeoutsStartAfterThePicturesTransfer) {
  connect_and_send(0, 8 << 20);
  EXPECT_FALSE(watch.gives_up(at(300), 3));
  EXPECT_TRUE(watch.stall(at(600)));
  watch.taken(at(300), 1);
  EXPECT_FALSE(watch.stall(at(307)));
  EXPECT_TRUE(watch.stall(at(308)));
}

TEST_F(ServerWatchTest, ALargeBatchOnASlowLinkIsNoStall) {
  connect_and_send(0, 200'000);
  for (int second = 10; second <= 100; second += 10) {
    EXPECT_FALSE(watch.stall(at(second)));
    watch.listed(at(second));
  }
  EXPECT_TRUE(watch.stall(at(112)));
}

TEST_F(ServerWatchTest, OtherStreamsAndPassingErrorsDoNotHideAStuckStream) {
  connect_and_send(0);
  watch.taken(at(0), 1);
  watch.answered(at(7), "climate", "");
  watch.answered(at(7), "doors", "LEADER_NOT_AVAILABLE");
  EXPECT_TRUE(watch.stall(at(8)).value().why.starts_with("batches for doors fail with LEADER_NOT_AVAILABLE"));
  watch.answered(at(9), "doors", "");
  EXPECT_FALSE(watch.stall(at(20)));
}

TEST_F(ServerWatchTest, MovesLessOftenAndStaysUnreadyWhileNoServerHelps) {
  for (const int second : {0, 6}) {
    connect_and_send(second);
    EXPECT_TRUE(watch.gives_up(at(second + 6), 2));
  }
  connect_and_send(12);
  EXPECT_FALSE(watch.gives_up(at(23), 2));
  EXPECT_TRUE(watch.unresolved());
  watch.answered(at(23), "doors", "");
  EXPECT_FALSE(watch.unresolved());
}

TEST_F(ServerWatchTest, SilenceIsAStallOnlyAfterAQuestion) {
  watch.connected(at(0));
  watch.listed(at(0));
  EXPECT_FALSE(watch.stall(at(900)));
  watch.sent(at(900), 1, 100, "");
  watch.asked(1);
  watch.taken(at(900), 1);
  EXPECT_FALSE(watch.stall(at(919)));
  EXPECT_TRUE(watch.stall(at(920)));
  watch.listed(at(921));
  EXPECT_FALSE(watch.stall(at(1800)));
}

TEST_F(ServerWatchTest, LeavesAServerWithoutAGateway) {
  watch.connected(at(0));
  EXPECT_TRUE(watch.gives_up(at(12), 2));
  connect_and_send(12);
  EXPECT_FALSE(watch.unresolved());
}

TEST_F(ServerWatchTest, OnlyOneSmallBatchSkipsThePubackAndOnlyWhenAllWasAnswered) {
  connect_and_send(0);
  EXPECT_FALSE(watch.may_skip_puback(100));
  watch.taken(at(0), 1);
  watch.sent(at(0), 9, 100, "doors");
  watch.taken(at(0), 9);
  watch.answered(at(0), "doors", "");
  EXPECT_FALSE(watch.may_skip_puback(100));
  watch.answered(at(0), "doors", "");
  EXPECT_TRUE(watch.may_skip_puback(100));
  EXPECT_FALSE(watch.may_skip_puback(100'000));
  watch.sent_without_puback(at(1), 2, 100, "doors");
  EXPECT_FALSE(watch.may_skip_puback(100));
  watch.answered(at(1), "doors", "");
  EXPECT_TRUE(watch.may_skip_puback(100));
  EXPECT_FALSE(watch.needs_probe(at(20)) || watch.stall(at(20)));
  watch.connected(at(21));
  EXPECT_FALSE(watch.may_skip_puback(100));
}

TEST_F(ServerWatchTest, AProbeTellsASilentServerFromASilentGateway) {
  watch.connected(at(0));
  watch.listed(at(0));
  watch.sent_without_puback(at(0), 1, 100, "doors");
  EXPECT_FALSE(watch.needs_probe(at(1)));
  EXPECT_TRUE(watch.needs_probe(at(2)));
  watch.sent(at(2), 2, 4, "");
  EXPECT_FALSE(watch.needs_probe(at(5)));
  EXPECT_TRUE(watch.stall(at(6)).value().silent);
  watch.taken(at(6), 2);
  EXPECT_FALSE(watch.stall(at(7)));
  EXPECT_TRUE(watch.stall(at(8)).value().why.starts_with("batches for doors stay unanswered"));
}

}  // namespace
}  // namespace edgelog::agent
