// What the core, the queue and the timeouts do when the link is thin, one small story each.
#include "common/mqtt/io/handshake_timeouts.h"
#include "edge-agent/agent/link_shortfall.h"
#include "edge-agent/agent/pulse.h"
#include "edge-agent/agent/send_queue.h"
#include "edge-agent/agent/server_watch.h"
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

TEST(ThinLink, AResendWaitsUntilTheFirstCopyHasLeft) {
  Bench b;
  b.thin_link = true;
  b.open();
  b.connect();
  b.take("climate");
  b.pass(seconds(300));
  ASSERT_EQ(b.batches.size(), 1u);
  b.step(agent::HandedOver{b.last_batch().publish});
  b.pass(seconds(3));
  EXPECT_EQ(b.batches.size(), 1u);
  b.pass(seconds(4));
  EXPECT_EQ(b.batches.size(), 2u);
}

TEST(ThinLink, AThrottledStreamSendsOneBatchAtATimeForAWhile) {
  constexpr std::int16_t throttling_quota_exceeded = 89;
  Bench b;
  b.open();
  for (int i = 0; i < 1000; ++i) b.take("climate");
  b.connect();
  // Returns how many batches follow these answers.
  const auto answer_all = [&b] {
    for (const auto& batch : std::exchange(b.batches, {})) b.answer(batch, 0, Offset{batch.batch.sequence});
    return b.batches.size();
  };
  ASSERT_EQ(answer_all(), 5U);
  b.answer(b.batches.back(), throttling_quota_exceeded);
  EXPECT_EQ(answer_all(), 1U);
  EXPECT_EQ(answer_all(), 1U);
  b.pass(seconds(125));
  EXPECT_EQ(answer_all(), 5U);
}

TEST(ThinLink, ABatchWithMissingPiecesIsRepeatedWithoutATimeout) {
  Bench b;
  b.open();
  b.connect();
  b.take("climate");
  b.pass(seconds(2));
  ASSERT_EQ(b.batches.size(), 1u);
  const agent::PublishId first = b.last_batch().publish;
  for (int i = 0; i < 2; ++i) b.step(agent::Incomplete{first});
  EXPECT_EQ(b.batches.size(), 2u);
}

TEST(ThinLink, ABacklogCannotTakeThePlaceOfADoor) {
  Bench b;
  b.thin_link = true;
  b.config.handed_max = 1;
  b.open();
  b.connect();
  b.take("climate");
  b.take("doors");
  EXPECT_EQ(b.last_batch().topic, "doors");
}

TEST(ThinLink, OnAFullLinkOnlyAnUrgentEventGoesBeforeThePreviousAnswer) {
  for (const char* topic : {"doors", "climate"}) {
    Bench b;
    b.config.defaults.linger = agent::until_answered;
    b.open();
    b.connect();
    b.take(topic);
    b.answer(b.last_batch(), 0, Offset{0});
    for (int i = 0; i < 2; ++i) b.take(topic);
    b.pass(seconds(2));
    EXPECT_EQ(b.batches.size(), 2u);
    b.core->set_urgent_linger(seconds(1));
    b.tick();
    EXPECT_EQ(b.batches.size(), std::string_view(topic) == "doors" ? 3u : 2u);
  }
}

TEST(ThinLink, ABatchThatOutlastsConnectionsIsOnlyRepeated) {
  Bench b;
  b.thin_link = true;
  b.open();
  for (int i = 0; i < 10; ++i) b.take("climate");
  b.connect();
  for (int i = 0; i < 3; ++i) {
    b.step(agent::Disconnected{});
    b.connect();
  }
  EXPECT_TRUE(b.fences.empty());
  EXPECT_EQ(b.batches.size(), 4u);
}

// A link with room for one piece at a time.
class SendQueueTest : public ::testing::Test {
 protected:
  static constexpr agent::StreamId doors{1}, alarms{2}, climate{3};

  void add(agent::StreamId stream, std::size_t bytes) {
    queue.add({{stream, 1},
               std::to_string(stream.value()),
               PartitionIndex{0},
               Buffer(bytes, static_cast<std::byte>(stream.value())),
               agent::BatchRow{}});
    queue.send();
  }
  void pass(int messages) {
    for (int i = 0; i < messages && taken < sent.size(); ++i) {
      queue.taken(++taken);
      queue.send();
    }
  }
  uplink::Piece last_piece() const { return uplink::piece_in(sent.back()).value_or(uplink::Piece{}); }

  std::vector<Buffer> sent;
  std::string order;  // a digit for the stream of each message
  std::size_t taken = 0;
  bool wanted = true;
  agent::SendQueue queue{"a1",
                         20,
                         {[](agent::StreamId stream) { return agent::Rank{0, stream == climate ? 0 : 2}; },
                          [this](const agent::BatchRow&) { return wanted; },
                          [this] { return agent::LinkBudget{1200, taken == sent.size() ? 1200 : 0}; },
                          [this](const std::string& topic, Bytes payload, std::optional<PartitionIndex>) {
                            order += topic.back();
                            sent.emplace_back(payload.begin(), payload.end());
                            return std::optional<std::uint64_t>(sent.size());
                          }}};
};

TEST_F(SendQueueTest, ADoorPassesThePictureOfAnEquallyUrgentStreamAtOnce) {
  add(alarms, 100'000);
  add(doors, 200);
  EXPECT_EQ(order, "21");
}

TEST_F(SendQueueTest, AChattyUrgentStreamLeavesAQuarterToTheOthers) {
  add(doors, 100'000);
  add(climate, 100'000);
  pass(12);
  EXPECT_EQ(order, "1111311131113");
}

TEST_F(SendQueueTest, ContinuesWhereTheGatewayIsAndRepeatsOnlyAnEmptyPiece) {
  add(climate, 6000);
  const uplink::AssemblyId id = last_piece().id;
  queue.clear();
  taken = sent.size();
  queue.listed({{id, 5000}});
  add(climate, 6000);
  EXPECT_EQ(last_piece().offset, 5000);
  pass(1);
  EXPECT_EQ(queue.take_finished().size(), 1u);
  add(climate, 6000);
  EXPECT_EQ(last_piece().offset, 6000);
}

TEST_F(SendQueueTest, GoesBackOnceForEachHole) {
  add(climate, 60'000);
  pass(3);
  const uplink::PieceReceipt receipt{{last_piece().id, 1200}, last_piece().pass};
  for (const int offset : {1200, 2400}) {
    queue.follow(receipt);
    pass(1);
    EXPECT_EQ(last_piece().offset, offset);
  }
}

TEST_F(SendQueueTest, ReportsAHoleBehindTheLastPieceOnceThatHasLeft) {
  add(climate, 2400);
  pass(1);
  ASSERT_TRUE(last_piece().is_last());
  queue.follow({{last_piece().id, 0}, last_piece().pass});
  EXPECT_TRUE(queue.take_incomplete().empty());
  pass(1);
  EXPECT_EQ(queue.take_incomplete().size(), 1u);
  EXPECT_TRUE(queue.take_incomplete().empty());
}

TEST_F(SendQueueTest, CountsTheBytesBeforeADoor) {
  add(climate, 60'000);
  EXPECT_EQ(queue.bytes_before_urgent(false), 0);
  EXPECT_EQ(queue.bytes_before_urgent(true), 1200);
  add(doors, 200);
  EXPECT_EQ(queue.bytes_before_urgent(false), 1200);
}

TEST_F(SendQueueTest, GivesUpAHalfSentBatchThatIsUnwantedOrFindsNoRoom) {
  add(climate, 60'000);
  queue.follow({{last_piece().id, uplink::PieceReceipt::no_room}, last_piece().pass});
  pass(1);
  EXPECT_EQ(queue.take_finished().size(), 1u);
  add(climate, 60'000);
  wanted = false;
  pass(1);
  EXPECT_EQ(queue.take_finished().size(), 1u);
  EXPECT_EQ(sent.size(), 2u);
}

// Rule 8 holds back the second batch while the first is old and unanswered, which may be only for a moment.
TEST(ThinLink, ABatchThatTheQueueHeldBackGoesBeforeLaterOnes) {
  Bench b;
  b.thin_link = true;
  b.open();
  b.connect();
  b.take("doors");
  b.step(agent::HandedOver{b.last_batch().publish});
  b.answer(b.last_batch(), 0, Offset{0});
  b.take("doors");
  const agent::PublishBatch older = b.last_batch();
  b.pass(seconds(12 * 3600 - 1));
  b.take("doors");
  const agent::PublishBatch held_back = b.last_batch();
  b.pass(seconds(2));
  agent::SendQueue queue{"a1",
                         20,
                         {[](agent::StreamId) { return agent::Rank{}; },
                          [&](const agent::BatchRow& row) { return b.core->is_wanted(b.moment(), row); },
                          [] { return agent::LinkBudget{1200, 1200}; },
                          {}}};
  queue.add({held_back.publish, "doors", PartitionIndex{0}, Buffer(100), held_back.batch});
  queue.send();
  for (const agent::PublishId id : queue.take_finished()) b.step(agent::HandedOver{id});
  for (const agent::PublishId id : queue.take_incomplete()) b.step(agent::Incomplete{id});
  b.batches.clear();
  b.answer(older, 0, Offset{1});
  b.take("doors");
  ASSERT_EQ(b.batches.size(), 2u);
  EXPECT_EQ(b.batches.front().batch.first, held_back.batch.first);
}

TEST(ThinLink, APlaceThatADroppedBatchFreesIsOfferedBeforeMoreIsSent) {
  int published = 0;
  agent::SendQueue queue{
      "a1",
      20,
      {[](agent::StreamId) { return agent::Rank{}; }, [](const agent::BatchRow& row) { return row.sequence > 0; },
       [] { return agent::LinkBudget{}; },
       [&](const std::string&, Bytes, std::optional<PartitionIndex>) {
         return std::optional<std::uint64_t>(++published);
       }}};
  agent::BatchRow row;
  for (row.sequence = 0; row.sequence < 2; ++row.sequence)
    queue.add({{agent::StreamId{1}, static_cast<std::uint64_t>(row.sequence)},
               "climate",
               PartitionIndex{0},
               Buffer(100),
               row});
  queue.send();
  EXPECT_EQ(published, 0);
  EXPECT_EQ(queue.take_finished().size(), 1U);
  queue.send();
  EXPECT_EQ(published, 1);
}

TEST(LinkMeter, BroadbandSendsItsFirstBatchesWholeAndAFallbackIsNoticed) {
  agent::LinkMeter meter;
  const auto at = [](std::int64_t ms) { return Instant{} + milliseconds(ms); };
  meter.sent(at(0), 1, 300);
  meter.sent(at(0), 2, 20);
  meter.confirmed(at(30), 1);
  meter.confirmed(at(30), 2);
  EXPECT_GT(meter.budget(at(30)).piece_bytes, 30'000);
  EXPECT_EQ(meter.measured().bytes_per_second, 0);
  meter.sent(at(100), 3, 100'000);
  meter.confirmed(at(230), 3);
  EXPECT_NEAR(static_cast<double>(meter.measured().bytes_per_second), 1e6, 1e4);
  meter.disconnected(at(1000));
  meter.sent(at(9000), 4, 300);
  meter.confirmed(at(11'000), 4);
  EXPECT_LT(meter.budget(at(11'000)).piece_bytes, 2000);
}

TEST(LinkMeter, AnIdleLinkIsProbedBeforeItGetsMuchAndALateProbeLowersTheRate) {
  const auto at = [](std::int64_t ms) { return Instant{} + milliseconds(ms); };
  for (const std::int64_t probe_ms : {25, 220, 4000}) {
    agent::LinkMeter meter;
    meter.sent(at(0), 1, 300);
    meter.confirmed(at(20), 1);
    meter.sent(at(100), 2, 100'000);
    meter.confirmed(at(220), 2);
    EXPECT_FALSE(meter.needs_probe(at(1000)));
    EXPECT_TRUE(meter.needs_probe(at(5000)));
    meter.probed(at(5000));
    meter.sent(at(5000), 3, 300);
    EXPECT_LT(meter.budget(at(5010)).free_bytes, agent::LinkMeter::untested_bytes_max);
    meter.confirmed(at(5000 + probe_ms), 3);
    const agent::LinkBudget budget = meter.budget(at(5000 + probe_ms));
    EXPECT_EQ(budget.free_bytes, agent::LinkBudget::unlimited);
    EXPECT_TRUE(probe_ms == 25 ? budget.piece_bytes > 100'000 : budget.piece_bytes < 2000) << budget.piece_bytes;
    EXPECT_GT(meter.measured().bytes_per_second, 500'000);
  }
}

// A link of 500 B/s with a round trip of 10 s, on which each message takes 2 s.
class PacedMeter : public ::testing::Test {
 protected:
  static Instant at(std::int64_t ms) { return Instant{} + milliseconds(ms); }
  void SetUp() override {
    meter.sent(at(0), 1, 0);
    meter.confirmed(at(10'260), 1);
    for (std::uint64_t i = 0; i < 8; ++i) meter.sent(at(11'000), 2 + i, 870);
    for (std::int64_t i = 0; i < 7; ++i) meter.confirmed(at(23'000 + 2000 * i), 2 + static_cast<std::uint64_t>(i));
    ASSERT_EQ(meter.estimate().bytes_per_second, 500);
  }

  agent::LinkMeter meter;
};

TEST_F(PacedMeter, FillsAnIdleLinkPieceByPiece) {
  meter.confirmed(at(37'000), 9);
  std::uint64_t ticket = 10;
  const auto send_all = [&](Instant now) {
    const std::uint64_t first = ticket;
    for (auto budget = meter.budget(now); budget.free_bytes >= budget.piece_bytes; budget = meter.budget(now))
      meter.sent(now, ticket++, static_cast<std::size_t>(budget.piece_bytes));
    return ticket - first;
  };
  EXPECT_EQ(send_all(at(37'000)), 2u);
  const Instant next = meter.next_piece_at(at(37'000));
  ASSERT_LT(next, at(40'000));
  EXPECT_EQ(send_all(at(38'000)), 0u);
  EXPECT_EQ(send_all(next), 1u);
}

TEST(LinkMeter, BytesThatHadCrossedAlreadyDoNotRaiseTheRate) {
  agent::LinkMeter meter;
  const auto at = [](std::int64_t ms) { return Instant{} + milliseconds(ms); };
  meter.sent(at(0), 1, 0);
  meter.confirmed(at(2065), 1);
  meter.sent(at(3000), 2, 7870);  // It takes 4 s on 2G, and the door event follows when it has crossed.
  meter.sent(at(7000), 3, 70);
  meter.confirmed(at(9000), 2);
  meter.confirmed(at(9100), 3);
  EXPECT_LE(meter.estimate().bytes_per_second, 2100);
}

TEST(LinkMeter, ABunchOfPubacksDoesNotRaiseTheRate) {
  agent::LinkMeter meter;
  const auto at = [](std::int64_t ms) { return Instant{} + milliseconds(ms); };
  meter.sent(at(0), 1, 0);
  meter.confirmed(at(2065), 1);
  constexpr std::int64_t count = 19;  // They take 4.6 s on 2G. Their PUBACKs come together, behind a lost one.
  for (std::int64_t i = 0; i < count; ++i) meter.sent(at(3000), 2 + static_cast<std::uint64_t>(i), i == 0 ? 1870 : 270);
  for (std::int64_t i = 0; i < count; ++i) meter.confirmed(at(9665 + i), 2 + static_cast<std::uint64_t>(i));
  EXPECT_LE(meter.estimate().bytes_per_second, 2100);
}

TEST(ThinLink, ASlowPaceClogsAConnectionButAStallDoesNot) {
  const auto clogs = [](const auto& bytes_in_step) {
    agent::ServerWatch watch;
    watch.set_link({1'000'000, milliseconds(80)});
    watch.connected(Instant{});
    std::uint64_t delivered = 0;
    for (int step = 1; step <= 30 && delivered < 300'000; ++step) {
      const Instant now = Instant{} + milliseconds(500 * step);
      watch.transferred(now, delivered += bytes_in_step(step), 50'000);
      if (watch.is_clogged(now, 300'000)) return true;
    }
    return false;
  };
  EXPECT_TRUE(clogs([](int) { return 1000u; }));
  EXPECT_FALSE(clogs([](int) { return 20'000u; }));
  EXPECT_FALSE(clogs([](int step) { return step < 12 ? 0u : step == 12 ? 1500u : 60'000u; }));
}

TEST(ThinLink, TheLinkDrainsForAnUrgentQuestionUntilItsAnswerIsThereOrOverdue) {
  agent::Pulse pulse(seconds(900));
  pulse.connected();
  pulse.asked(Instant{}, 1, {});
  EXPECT_FALSE(pulse.awaits_urgent_answer(Instant{}));
  pulse.mark_urgent();
  pulse.taken(Instant{} + seconds(10), 1);
  EXPECT_TRUE(pulse.awaits_urgent_answer(Instant{} + seconds(12)));
  EXPECT_FALSE(pulse.awaits_urgent_answer(Instant{} + seconds(14)));
  uplink::SiteList list;
  list.number = 1;
  ASSERT_TRUE(pulse.answered(list));
  EXPECT_FALSE(pulse.awaits_urgent_answer(Instant{} + seconds(12)));
}

TEST(ThinLink, TimeoutsGrowWithTheLinkAndFallBack) {
  agent::ServerWatch watch;
  watch.set_link({500, seconds(10)});
  watch.connected(Instant{});
  watch.sent(Instant{}, 1, 1000, "doors");
  EXPECT_FALSE(watch.stall(Instant{} + seconds(27)));
  EXPECT_TRUE(watch.gives_up(Instant{} + seconds(28), 2));

  io::HandshakeTimeouts timeouts;
  timeouts.set_servers(2);
  timeouts.timed_out();
  EXPECT_EQ(timeouts.dial(), seconds(3));
  for (int i = 0; i < 3; ++i) timeouts.timed_out();
  EXPECT_EQ(timeouts.dial(), seconds(12));
  timeouts.succeeded(Duration{0});
  EXPECT_EQ(timeouts.dial(), seconds(3));
}

class LinkShortfallTest : public ::testing::Test {
 protected:
  // The backlog changes by so many events of 20 bytes in each second.
  void pass(int minutes, std::int64_t change, bool link_full = true) {
    for (int i = 0; i < 60 * minutes; ++i) {
      stream.state.newest = stream.state.newest + change;
      stream.state.bytes += 20 * change;
      now = now + seconds(1);
      shortfall.observe(now, {i % 30 >= 10, link_full && i % 30 >= 15, 2000, 1 << 30, {&stream, 1}});
    }
  }

  Instant now{};
  agent::StreamStatus stream{.state = {.topic = "climate", .newest = EventIndex{100'000}, .bytes = 2'000'000},
                             .bytes_max = 262'000'000};
  agent::LinkShortfall shortfall;
};

TEST_F(LinkShortfallTest, NamesTheTimeUntilTheFirstLimitAndEndsWhenTheBacklogDrains) {
  pass(7, 50);
  EXPECT_EQ(
      shortfall.problem(),
      "this site makes more than its link carries (2 KB/s), and its disk will be full in about 3 days: send less, "
      "or get a faster link");
  pass(7, -10);
  EXPECT_EQ(shortfall.problem(), "");
}

TEST_F(LinkShortfallTest, StaysWhileAFullStreamDrops) {
  pass(7, 50);
  stream.bytes_max = stream.state.bytes;
  pass(20, 0);
  EXPECT_NE(shortfall.problem().find("its disk is full"), std::string::npos);
}

TEST_F(LinkShortfallTest, NamesTheLinkIfTheStreamWasFullFromTheStart) {
  stream.bytes_max = stream.state.bytes;
  pass(7, -10);
  EXPECT_EQ(shortfall.problem(), "");
  pass(7, 0);
  EXPECT_NE(shortfall.problem().find("its disk is full"), std::string::npos);
}

TEST_F(LinkShortfallTest, NoticesABacklogThatGrowsByOnePictureInTwentyMinutes) {
  for (int i = 0; i < 8; ++i) {
    stream.state.newest = stream.state.newest + 1;
    stream.state.bytes += 400'000;
    pass(20, 0);
  }
  EXPECT_NE(shortfall.problem().find("will be full in about 8 days"), std::string::npos) << shortfall.problem();
}

TEST_F(LinkShortfallTest, TakesAFewMoreWaitingEventsForChance) {
  stream.state.bytes = 0;
  for (int i = 0; i < 4; ++i) {
    stream.state.newest = stream.state.newest + 1;
    stream.state.bytes += 100;
    pass(2, 0);
  }
  EXPECT_EQ(shortfall.problem(), "");
}

TEST_F(LinkShortfallTest, DoesNotBlameTheLinkForADrainingBacklogOrAStuckGateway) {
  pass(10, -10);
  EXPECT_EQ(shortfall.problem(), "");
  pass(20, 50, false);
  EXPECT_EQ(shortfall.problem(), "");
}

}  // namespace
}  // namespace edgelog::sim::edge
