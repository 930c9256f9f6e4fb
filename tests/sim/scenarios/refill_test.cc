// What a site sends again to a log that went back, and what it does not.
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

using Indexes = std::vector<std::int64_t>;

// One partition for each topic, which answers at once and takes every batch.
class Refill : public testing::Test {
 protected:
  struct Partition {
    std::int64_t start = 0;
    std::vector<std::pair<ProducerId, Record>> records;  // A fence has no fact.
    std::map<std::int64_t, LeaderEpoch> epochs = {};     // of the events, by offset
    Offset end() const { return Offset{start + std::ssize(records)}; }
  };
  using Log = std::map<std::string, Partition>;

  Refill() {
    bench.config.defaults.keep_delivered = agent::usual_keep_delivered;
    bench.open();
    connect();
  }

  void connect() {
    bench.step(agent::Connected{});
    list();
  }
  void list() {
    bench.core->topics_deleted(deletions);
    uplink::TopicList topics;
    topics.gateway_time = bench.cloud_time();
    for (const char* topic : {"doors", "edgelog.gaps"})
      topics.topics.push_back({topic, 1 << 20, {{log[topic].end(), epoch}}});
    bench.step(topics);
    serve();
  }
  void send(int count) {
    for (int i = 0; i < count; ++i) {
      bench.take("doors");
      bench.tick();
      serve();
      bench.pass(seconds(10));
    }
  }
  void become(Log other, std::int32_t new_epoch) {
    log = std::move(other);
    epoch = LeaderEpoch{new_epoch};
    connect();
  }
  void stay_in_contact(int hours) {
    for (int i = 0; i < 4 * hours; ++i) {
      bench.pass(seconds(900));
      list();
    }
  }
  Indexes doors() {
    Indexes all;
    for (const auto& [producer, record] : log["doors"].records)
      if (record.fact) all.push_back(record.index.value());
    return all;
  }
  std::int64_t lost() {
    std::int64_t count = 0;
    for (const auto& [producer, record] : log["edgelog.gaps"].records)
      if (record.fact) count += record.fact->gap->count;
    return count;
  }
  std::string header_of(std::int64_t index) {
    for (const auto& [producer, record] : log["doors"].records)
      if (record.fact && record.index.value() == index) return record.refill;
    return "missing";
  }

  void expire_all() { log["doors"] = {log["doors"].end().value(), {}}; }

  // The log takes the batch. Returns its offset.
  Offset land(const agent::PublishBatch& batch) {
    Partition& partition = log[batch.topic];
    const Offset base = partition.end();
    for (const Record& record : bench.content(batch)->records) {
      partition.epochs[partition.end().value()] = epoch;
      partition.records.emplace_back(batch.batch.producer, record);
    }
    return base;
  }

  Bench bench;
  Log log;
  std::map<std::string, WallMillis> deletions;
  LeaderEpoch epoch{5};
  bool loses_answers = false;                    // of batches
  std::function<void()> after_sighting = [] {};  // Runs once, when a look has shown an event.

 private:
  void serve() {
    while (!bench.batches.empty() || !bench.fences.empty() || !bench.looks.empty()) {
      for (const auto& batch : std::exchange(bench.batches, {})) append(batch);
      for (const auto& fence : std::exchange(bench.fences, {})) {
        log[fence.topic].records.emplace_back(fence.id, Record{});
        bench.answer_fence(fence, log[fence.topic].end() + -1, epoch);
      }
      for (const auto& look : std::exchange(bench.looks, {})) answer(look);
    }
  }
  void append(const agent::PublishBatch& batch) {
    const Offset base = log[batch.topic].end();
    constexpr std::int16_t out_of_order_sequence = 45;
    if (base == Offset{0} && batch.batch.sequence > 0) return bench.answer(batch, out_of_order_sequence, base, epoch);
    land(batch);
    if (!loses_answers) bench.answer(batch, 0, base, epoch);
  }
  void answer(const agent::PublishLook& look) {
    const Partition& partition = log[look.topic];
    const uplink::BatchAnswer expected = look.request.expected.value_or(uplink::BatchAnswer{});
    auto expectation =
        expected.offset.value() < partition.start ? uplink::Expectation::gone : uplink::Expectation::replaced;
    std::vector<uplink::Sighting> sightings;
    std::int64_t at = partition.start;
    for (const auto& [id, record] : partition.records) {
      const bool is_same_kind = !record.fact == (expected.batch.producer_epoch == uplink::fence_epoch);
      if (at == expected.offset.value() && id == expected.batch.producer_id && is_same_kind)
        expectation = uplink::Expectation::found;
      const std::int64_t index = record.index.value();
      if (at >= look.request.from.value())
        sightings.push_back(record.fact ? seen(id, record.origin, index, index, at) : fence_at(id, at));
      ++at;
    }
    const auto written = partition.epochs.find(expected.offset.value());
    const bool steps_back = expected.batch.producer_id == no_producer && written != partition.epochs.end();
    bench.answer_look(look, partition.end(), sightings, expectation, Offset{partition.start}, epoch,
                      steps_back ? written->second : epoch);
    if (!sightings.empty() && !sightings.front().is_fence) std::exchange(after_sighting, [] {})();
  }
};

TEST_F(Refill, TwoRestoresLoseNothingAndEachPlaceIsNamed) {
  send(2);
  const Log backup = log;
  send(2);
  become(backup, 2000);
  send(1);
  become(backup, 4000);
  EXPECT_EQ(doors(), (Indexes{0, 1, 2, 3, 4}));
  EXPECT_EQ(header_of(3), "5:3,2000:4");
  EXPECT_EQ(lost(), 0);
}

// Apache Kafka takes any sequence number from a producer that it does not know.
TEST_F(Refill, AnAnswerBetweenALossAndItsRecoveryHidesNoEvent) {
  send(1);
  const Log backup = log;
  send(1);
  bench.take("doors");
  bench.tick();
  const agent::PublishBatch in_flight = std::exchange(bench.batches, {}).at(0);
  log = backup;
  epoch = LeaderEpoch{2000};
  bench.list(Offset{1}, epoch);
  bench.step(agent::Disconnected{});
  bench.step(agent::Connected{});  // The recovery cannot begin before a list has come.
  bench.answer_look(std::exchange(bench.looks, {}).at(0), Offset{1}, {}, uplink::Expectation::replaced, Offset{0},
                    epoch);
  bench.answer(in_flight, 0, land(in_flight), epoch);
  EXPECT_EQ(bench.core->counts().events_acknowledged, 2U);
  list();
  EXPECT_EQ(std::ssize(doors()) + lost(), 3);
}

TEST_F(Refill, ALateCopyAtItsOldOffsetHidesNoLossBeforeIt) {
  send(1);
  Log restored = log;
  send(3);
  Partition& partition = restored["doors"];
  partition.records.emplace_back(ProducerId{1}, Record{});  // Another client has written meanwhile.
  partition.records.push_back(log["doors"].records.at(2));
  partition.epochs[2] = LeaderEpoch{2000};
  become(restored, 2000);
  EXPECT_EQ(doors(), (Indexes{0, 2, 3}));
  EXPECT_EQ(lost(), 1);
}

// A late copy of event 1 lands at 9, and a second restore takes it. Retention has passed only its first offset.
TEST_F(Refill, AnEventThatALookHasFoundAtAHigherOffsetDoesNotPassForExpired) {
  send(2);
  Log restored = log;
  auto& records = restored["doors"].records;
  records.insert(records.begin() + 1, 8, {ProducerId{1}, Record{}});
  become(restored, 2000);
  become({{"doors", {5, {}}}}, 4000);
  EXPECT_EQ(doors(), Indexes{});
  EXPECT_GE(lost(), 1);
}

// The oldest of so many events share a span. The restored log begins with event 1, and has nothing else.
class CutSpanRefill : public Refill {
 protected:
  void restore_with_event_1_of(LeaderEpoch written) {
    become({{"doors", {10, {}}}}, 5);
    send(2);
    const auto second = log["doors"].records.at(1);
    stay_in_contact(1);
    send(40);
    become({{"doors", {10, {second}, {{10, written}}}}}, 2000);
    ASSERT_EQ(doors().size(), 41U);
  }
};

TEST_F(CutSpanRefill, WhatIsMissingBeforeALateCopyIsLost) {
  restore_with_event_1_of(LeaderEpoch{2000});
  EXPECT_EQ(lost(), 1);
}

TEST_F(CutSpanRefill, WhatIsMissingBeforeASurvivorHasExpired) {
  restore_with_event_1_of(LeaderEpoch{5});
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, TheLookBeginsAtTheLastBatchThatHasSurvived) {
  send(3);
  Log restored = log;
  send(2);
  restored["doors"].records.at(0).second.index = EventIndex{9};  // A look from 0 would miss event 0.
  become(restored, 2000);
  EXPECT_EQ(doors(), (Indexes{9, 1, 2, 3, 4}));
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, AnUnansweredBatchThatRetentionMayHaveRemovedIsNotRepeated) {
  become({{"doors", {1000, {}}}}, 5);
  send(2);
  loses_answers = true;
  become({}, 2000);
  ASSERT_EQ(doors(), (Indexes{0, 1}));
  loses_answers = false;
  bench.crash();
  bench.open(8);
  become({{"doors", {log["doors"].end().value(), {}}}}, 2000);
  EXPECT_EQ(doors(), Indexes{});
  EXPECT_EQ(lost(), 2);
}

// The refill of events 0 and 1 is on its way to a log that starts at 5 and ends beyond 25.
class UnansweredRefill : public Refill {
 protected:
  UnansweredRefill() {
    become({{"doors", {100, {}}}}, 5);
    send(2);
    loses_answers = true;
    become({{"doors", {5, {20, {ProducerId{1}, Record{}}}}}}, 2000);
    loses_answers = false;
    bench.crash();
    bench.open(8);
  }
};

// It may have landed at 5 after the second restore.
TEST_F(UnansweredRefill, IsAGapIfTheLogMayHaveGoneBackAgainAndRetentionHasRunSince) {
  become({{"doors", {7, {}}}}, 4000);
  EXPECT_EQ(doors(), Indexes{});
  EXPECT_EQ(lost(), 2);
}

TEST_F(UnansweredRefill, IsSentAgainIfRetentionHasNotRunSince) {
  become({{"doors", {5, {}}}}, 4000);
  EXPECT_EQ(doors(), (Indexes{0, 1}));
}

TEST_F(UnansweredRefill, IsSentAgainUnderTheSameLeaderIfRetentionHasNotReachedIt) {
  become({{"doors", {7, {18, {ProducerId{1}, Record{}}}}}}, 2000);
  EXPECT_EQ(doors(), (Indexes{0, 1}));
}

// The copy of event 1 stands at the old offset of event 0, so the look that shows it has to step back.
TEST_F(Refill, ALateCopyThatOnlyAnEarlierLookHasShownIsNotRepeated) {
  become({{"doors", {10, {}}}}, 5);
  send(1);
  log["doors"].records.resize(20, {ProducerId{1}, Record{}});
  send(2);
  after_sighting = [this] { expire_all(); };
  become({{"doors", {10, {log["doors"].records.at(20)}, {{10, LeaderEpoch{2000}}}}}}, 2000);
  EXPECT_EQ(doors(), (Indexes{2}));
}

// A late copy of event 1 may have landed at 4 and expired, although the site had nothing in flight.
TEST_F(Refill, EventsAreLateIfRetentionMayHaveRemovedALateCopy) {
  become({{"doors", {10, {}}}}, 5);
  send(2);
  become({{"doors", {5, {}}}}, 2000);
  ASSERT_EQ(doors(), (Indexes{0, 1}));
  for (const auto& [producer, record] : log["doors"].records) EXPECT_TRUE(!record.fact || record.late);
}

TEST_F(Refill, EventsBehindASurvivorAreNotLate) {
  become({{"doors", {10, {}}}}, 5);
  send(2);
  const Log backup = log;
  send(2);
  become(backup, 2000);
  ASSERT_EQ(doors(), (Indexes{0, 1, 2, 3}));
  for (const auto& [producer, record] : log["doors"].records) EXPECT_FALSE(record.late);
}

TEST_F(Refill, AnEventThatLandedBeforeARefillIsNotRepeatedOnceRetentionHasRemovedIt) {
  send(2);
  bench.take("doors");
  bench.tick();
  log.clear();
  epoch = LeaderEpoch{2000};
  land(std::exchange(bench.batches, {}).at(0));
  list();
  ASSERT_EQ(doors(), (Indexes{2, 0, 1}));
  Log backup = log;
  send(1);
  backup["doors"].records.erase(backup["doors"].records.begin());
  backup["doors"].start = 1;
  become(backup, 4000);
  EXPECT_EQ(doors(), (Indexes{0, 1, 3}));
}

TEST_F(Refill, EventsStayLateAlthoughRetentionHasRemovedTheOneThatPassedThem) {
  send(2);
  bench.take("doors");
  bench.tick();
  log.clear();
  epoch = LeaderEpoch{2000};
  land(std::exchange(bench.batches, {}).at(0));
  list();
  become({{"doors", {1, {}}}}, 4000);
  ASSERT_EQ(doors(), (Indexes{0, 1}));
  for (const auto& [producer, record] : log["doors"].records) EXPECT_TRUE(!record.fact || record.late);
}

// The log starts at the former offset of event 0. Event 2 may have landed below it after the restore, and expired.
TEST_F(Refill, ALookThatBeginsExactlyAtTheStartOfTheLogDoesNotRuleOutRetention) {
  become({{"doors", {10, {}}}}, 5);
  send(2);
  bench.take("doors");
  bench.tick();
  bench.batches.clear();
  become({{"doors", {10, {}}}}, 2000);
  ASSERT_EQ(doors(), (Indexes{0, 1}));
  for (const auto& [producer, record] : log["doors"].records) EXPECT_TRUE(!record.fact || record.late);
}

TEST_F(Refill, WithoutCopiesSuchALookRepeatsNoBatchThatMayHaveExpired) {
  bench.config.defaults.keep_delivered = Duration{0};
  bench.crash();
  bench.open(8);
  become({{"doors", {10, {}}}}, 5);
  send(2);
  bench.take("doors");
  bench.tick();
  bench.batches.clear();
  become({{"doors", {10, {}}}}, 2000);
  EXPECT_EQ(doors(), Indexes{});
  EXPECT_EQ(lost(), 3);
}

// The disk may be a restored image, whose original has sent event 1.
TEST_F(Refill, EventsAreLateIfAnotherLifeMayHaveSentALaterOneThatHasExpired) {
  become({{"doors", {10, {}}}}, 5);
  send(1);
  bench.step(agent::Disconnected{});
  bench.take("doors");
  bench.pass(seconds(600));
  bench.crash();
  bench.open(8);
  become({{"doors", {5, {}}}}, 2000);
  ASSERT_EQ(doors(), (Indexes{0, 1}));
  for (const auto& [producer, record] : log["doors"].records) EXPECT_TRUE(!record.fact || record.late);
}

// A second restore interrupts the refill of events 0 and 1, so that event 1 lands alone, below its former places.
class OvertakingRefill : public Refill, public testing::WithParamInterface<bool> {
 protected:
  OvertakingRefill() {
    become({{"doors", {10, {}}}}, 5);
    send(1);
    bench.crash();  // A batch has events of only one origin.
    bench.open(8);
    connect();
    send(1);
    loses_answers = true;
    become({{"doors", {5, {}}}}, 2000);
    bench.pass(seconds(10));
    const agent::PublishBatch first = std::exchange(bench.batches, {}).at(0);
    bench.answer(first, 0, log["doors"].end() + -1, epoch);
    const agent::PublishBatch second = std::exchange(bench.batches, {}).at(0);
    loses_answers = false;
    log["doors"] = {1, {}};
    epoch = LeaderEpoch{2001};
    const Offset offset = land(second);
    if (GetParam()) bench.answer(second, 0, offset, epoch);
    list();
    bench.pass(seconds(10));
    send(1);
  }
};

TEST_P(OvertakingRefill, IsNotRepeatedAfterRetentionHoweverOftenTheLogGoesBack) {
  ASSERT_EQ(doors(), (Indexes{1, 2}));
  become({{"doors", {2, {}}}}, 4000);
  EXPECT_EQ(doors(), (Indexes{0, 2}));
  Log backup = log;
  auto& records = backup["doors"].records;
  while (!records.back().second.fact || records.back().second.index != EventIndex{0}) records.pop_back();
  become(backup, 6000);
  EXPECT_EQ(doors(), (Indexes{0, 2}));
}

TEST_P(OvertakingRefill, MakesTheEventsThatItPassedLate) {
  become({{"doors", {2, {}}}}, 4000);
  ASSERT_EQ(doors().at(0), 0);
  for (const auto& [producer, record] : log["doors"].records)
    EXPECT_TRUE(!record.fact || record.index != EventIndex{0} || record.late);
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutItsAnswer, OvertakingRefill, testing::Bool());

TEST_F(Refill, CopiesLastThreeDaysOfContactAndAnyTimeWithout) {
  send(1);
  const Log backup = log;
  send(1);
  stay_in_contact(4);
  send(1);
  stay_in_contact(71);
  bench.step(agent::Disconnected{});
  bench.pass(seconds(30LL * 86'400));
  become(backup, 6);
  EXPECT_EQ(doors(), (Indexes{0, 2}));
  EXPECT_EQ(lost(), 1);
}

TEST_F(Refill, ATimeOfZeroDeletesTheCopiesThatExist) {
  send(2);
  bench.core->set_streams({{"doors", {}}});
  send(1);
  EXPECT_TRUE(bench.store.copies.records("doors").empty());
}

TEST_F(Refill, AnEmptyServerGetsNothingAndTheRestoreAfterItGetsAll) {
  become({{"doors", {1000, {}}}}, 5);  // The empty server's offsets will lie below this start.
  send(2);
  const Log backup = log;
  send(2);
  become({}, 1);
  send(2);
  EXPECT_EQ(doors(), (Indexes{4, 5}));
  EXPECT_EQ(lost(), 4);
  become(backup, 2000);
  EXPECT_EQ(doors(), (Indexes{0, 1, 2, 3, 4, 5}));
  EXPECT_EQ(header_of(3), "5:1003");
  EXPECT_EQ(header_of(4), "unknown");
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, ANewServerGetsTheEventsOfTheFormerOneIfThatWasAskedFor) {
  send(3);
  bench.core->set_former_server({{{"doors", EventIndex{2}}}, true});
  become({}, 1);
  send(1);
  EXPECT_EQ(doors(), (Indexes{0, 1, 2, 3}));
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, ANewServerGetsNoEventOfTheFormerOneUnaskedWhateverItsEpochs) {
  send(3);
  bench.core->set_former_server({{{"doors", EventIndex{2}}}, false});
  become({}, 9);
  send(2);
  EXPECT_EQ(doors(), (Indexes{3, 4}));
  EXPECT_EQ(lost(), 3);
  become({}, 2000);  // It is restored from its first backup.
  EXPECT_EQ(doors(), (Indexes{3, 4}));
}

TEST_F(Refill, ALogWithASurvivorIsRefilledAlthoughItsCaIsNew) {
  send(1);
  const Log backup = log;
  send(2);
  bench.core->set_former_server({{{"doors", EventIndex{2}}}, false});
  become(backup, 2000);
  EXPECT_EQ(doors(), (Indexes{0, 1, 2}));
}

TEST_F(Refill, AStreamWithoutCopiesKnowsAnEmptyServerToo) {
  become({{"doors", {1000, {}}}}, 5);
  send(1);
  stay_in_contact(80);
  bench.crash();
  bench.open(8);
  const Log backup = log;
  become({}, 1);
  send(1);
  become(backup, 2000);
  EXPECT_EQ(doors(), (Indexes{0, 1}));
}

TEST_F(Refill, AnErasureOutlastsARestoreThatForgetsIt) {
  send(1);
  const Log backup = log;
  send(2);
  bench.core->topic_erased("doors", bench.cloud_time());
  bench.step(uplink::TopicList{.gateway_time = bench.cloud_time(), .topics = {}});
  bench.crash();
  bench.open(8);
  become(backup, 2000);
  EXPECT_EQ(doors(), (Indexes{0}));
}

TEST_F(Refill, ASiteHearsOfAnErasureBeforeItWritesToTheNewTopic) {
  send(2);
  log.clear();
  const WallMillis erased = bench.cloud_time();
  send(2);
  EXPECT_EQ(doors(), Indexes{});
  EXPECT_TRUE(bench.core->needs_list());
  bench.core->topic_erased("doors", erased);
  list();
  EXPECT_EQ(doors(), (Indexes{2, 3}));
  become({}, 2000);
  EXPECT_EQ(doors(), (Indexes{2, 3}));
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, AStreamWithoutCopiesReportsNoErasedEventAsLost) {
  bench.config.defaults.keep_delivered = Duration{0};
  bench.crash();
  bench.open(8);
  connect();
  send(2);
  log.clear();
  const WallMillis erased = bench.cloud_time();
  send(2);
  bench.core->topic_erased("doors", erased);
  list();
  EXPECT_EQ(doors(), (Indexes{2, 3}));
  EXPECT_EQ(lost(), 0);
}

TEST_F(Refill, ADeletionThatCanBeUndoneWithholdsWhatCameBeforeIt) {
  send(2);
  deletions["doors"] = bench.cloud_time();
  send(1);
  become({}, 2000);
  EXPECT_EQ(doors(), (Indexes{2}));
}

TEST_F(Refill, WhatRetentionHasRemovedStaysRemoved) {
  send(4);
  become({{"doors", {2, {}}}}, 2000);
  EXPECT_EQ(doors(), (Indexes{2, 3}));
}

}  // namespace
}  // namespace edgelog::sim::edge
