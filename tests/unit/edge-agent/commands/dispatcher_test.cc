#include "edge-agent/commands/dispatcher.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "edge-agent/commands/receiver.h"

namespace edgelog::commands {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Kind = Delivery::Kind;

// A dispatcher that is led by hand. Devices named state-* have `latest`, and every command lives for a minute.
class Dispatching : public testing::Test {
 protected:
  struct Published {
    std::uint64_t ticket;
    std::string topic;
    Duration time_left;
  };

  void SetUp() override { start(); }
  void start() {
    Settings settings{"agent-1", site, {}, per_second};
    settings.rules.push_back({"t", {"state-*"}, "{device}", {{"n", NumberField{0, 9999}}}, seconds(60), true});
    settings.rules.push_back({"t", {"*"}, "{device}", {{"n", NumberField{0, 9999}}}});
    unsynced.clear();
    dispatcher.emplace(now, settings, uplink::RunId{++runs}, disk, ports());
    dispatcher->tick(now);
  }
  Dispatcher::Ports ports() {
    return {[this](const uplink::CommandPoll& poll) { return polls.push_back(poll), true; },
            [this](const Entry& entry) { return !full && (unsynced.push_back(entry), true); },
            [this](const Publication& one) { return away.contains(one.topic) ? "it was away" : ""; },
            [this](std::uint64_t ticket, const Publication& one, Duration time_left) {
              published.push_back({ticket, one.topic, time_left});
            }};
  }
  uplink::Command command(std::string device) {
    const std::int64_t n = next_offset++;
    return {.position = {declared, LeaderEpoch{1}, Offset{n}},
            .timestamp = WallMillis{1'000'000 + n},
            .device = std::move(device),
            .value = fmt::format("{{\"n\":{}}}", n)};
  }
  // The gateway has held the last poll since it was sent.
  uplink::CommandOffer offer_of(std::vector<uplink::Command> all) const {
    const uplink::CommandPoll& poll = polls.back();
    return {poll.run, poll.asked_at, to_millis(now - poll.asked_at), "t", {}, 3'600'000, std::move(all)};
  }
  void offer(std::vector<uplink::Command> all) {
    dispatcher->offered(now, offer_of(std::move(all)));
    sync();
  }
  void sync() {
    while (!unsynced.empty()) {
      for (const Entry& entry : std::exchange(unsynced, {})) {
        for (const auto& [key, value] : entry.notes) value.empty() ? void(disk.erase(key)) : void(disk[key] = value);
        if (!entry.outcome) continue;
        outcomes.push_back(fmt::format("{} {}", entry.outcome->id.offset.value(), name_of(entry.outcome->fate)));
        last = entry;
      }
      dispatcher->durable(now, dispatcher->stored());
    }
  }
  void answer(Kind kind = Kind::acknowledged) {
    dispatcher->delivered(now, published.back().ticket, {kind});
    sync();
  }
  void pass(Duration time) {
    const Instant end = now + time;
    do {
      now = std::clamp(dispatcher->deadline(), now, end);
      dispatcher->tick(now);
      sync();
    } while (now < end);
  }

  Instant now = Instant{} + seconds(100);
  std::int64_t runs = 0, next_offset = 0, per_second = 100;
  WallMillis declared{500};
  std::string site = "ams";
  bool full = false;
  std::set<std::string> away;
  Notes disk;
  std::vector<Entry> unsynced;
  std::vector<uplink::CommandPoll> polls;
  std::vector<Published> published;
  std::vector<std::string> outcomes;
  Entry last;
  std::optional<Dispatcher> dispatcher;
};

TEST_F(Dispatching, ACommandIsOnDiskBeforeItIsPublishedAndHasItsOutcomeAfterTheAcknowledgement) {
  uplink::Command one = command("door");
  one.correlation = {"correlation-id", "7"};
  one.age_ms = 20'000;
  dispatcher->offered(now, offer_of({one}));
  EXPECT_THAT(published, IsEmpty());
  EXPECT_EQ(polls.back().taken, one.position);
  sync();
  ASSERT_EQ(published.size(), 1u);
  EXPECT_EQ(to_millis(published[0].time_left) / 1000, 39);
  EXPECT_THAT(outcomes, IsEmpty());
  answer();
  EXPECT_EQ(last.key, "ams/door");
  EXPECT_EQ(last.correlation, one.correlation);
  const std::string json = fleet::outcome_json(*last.outcome);
  EXPECT_EQ(json, R"({"outcome":"published","by":"site","agent":"agent-1","topic":"t","epoch":1,"offset":0,)"
                  R"("sent_ms":1000000,"command":{"n":0}})");
  EXPECT_EQ(fleet::read_outcome(json), last.outcome);
}

TEST_F(Dispatching, ARepeatedOfferAndOneForAnEarlierRunPublishNothing) {
  const uplink::Command one = command("door");
  const uplink::CommandOffer first = offer_of({one}), second = offer_of({command("door")});
  offer({one});
  answer();
  dispatcher->offered(now, first);
  start();
  dispatcher->offered(now, second);
  offer({one});
  EXPECT_EQ(published.size(), 1u);
  EXPECT_THAT(outcomes, ElementsAre("0 published"));
}

TEST_F(Dispatching, AfterACrashOnlyTheLatestStateIsPublishedAgain) {
  std::vector<uplink::Command> all{command("door"), command("state-1"), command("state-2")};
  offer(all);
  start();
  all[2].superseded = true;
  offer(all);
  answer();
  EXPECT_EQ(published.size(), 4u);
  EXPECT_EQ(published.back().topic, "state-1");
  EXPECT_THAT(outcomes, ElementsAre("0 unknown", "2 unknown", "1 published"));
}

TEST_F(Dispatching, AnOutcomeHasTheKeyAndProofOfItsOfferAlsoAfterACrashAndUnderAnotherName) {
  uplink::Command one = command("door");
  one.proof = -7;
  offer({one});
  site = "rtm";
  start();
  sync();
  EXPECT_THAT(outcomes, ElementsAre("0 unknown"));
  EXPECT_EQ(last.key, "ams/door");
  EXPECT_EQ(last.proof, -7);
}

TEST_F(Dispatching, WhatAnotherRunGotIsInDoubtAndHistoryExpires) {
  std::vector<uplink::Command> all{command("door"), command("state-1"), command("state-2"), command("door")};
  all[0].handed_before = all[1].handed_before = all[2].history = true;
  all[1].age_ms = 61'000;
  all[3].age_ms = -6000;
  offer(all);
  EXPECT_THAT(published, IsEmpty());
  EXPECT_THAT(outcomes, ElementsAre("0 unknown", "1 unknown", "2 expired", "3 refused"));
}

TEST_F(Dispatching, TheTimeOnTheLinkAndOnASlowDiskCounts) {
  const uplink::CommandOffer slow = offer_of({command("door")});
  now = now + seconds(50);
  dispatcher->offered(now, slow);
  now = now + seconds(10);
  sync();
  EXPECT_THAT(published, IsEmpty());
  EXPECT_THAT(outcomes, ElementsAre("0 expired"));
}

TEST_F(Dispatching, ASlowPollIsRepeatedOnceBeforeACommandExpires) {
  const uplink::Command one = command("door"), two = command("lamp");
  const auto offer_slowly = [&](const uplink::Command& which) {
    const uplink::CommandOffer slow = offer_of({which});
    now = now + seconds(70);
    dispatcher->offered(now, slow);
    sync();
  };
  offer_slowly(one);
  EXPECT_LT(polls.back().taken, one.position);
  offer({one});
  answer();
  offer_slowly(two);
  offer_slowly(two);
  EXPECT_THAT(outcomes, ElementsAre("0 published", "1 expired"));
}

TEST_F(Dispatching, ADeviceThatIsAwayDelaysNoOtherAndGetsOnlyItsNewestState) {
  away = {"state-1", "door"};
  offer({command("state-1"), command("door"), command("state-1"), command("lamp")});
  answer();
  away = {"door"};
  pass(seconds(1));
  answer();
  pass(seconds(60));
  EXPECT_THAT(outcomes, ElementsAre("0 replaced", "3 published", "2 published", "1 expired"));
  EXPECT_EQ(last.outcome->reason, "its time ran out while it was away");
}

TEST_F(Dispatching, ADevicesNextCommandWaitsForTheAnswerAndOnlyAStateIsSentOnceMore) {
  offer({command("door"), command("door")});
  EXPECT_EQ(published.size(), 1u);
  answer(Kind::cut_off);
  pass(Dispatcher::answer_timeout);
  offer({command("state-1")});
  answer(Kind::cut_off);
  answer(Kind::cut_off);
  EXPECT_EQ(published.size(), 4u);
  EXPECT_THAT(outcomes, ElementsAre("0 unknown", "1 unknown", "2 unknown"));
}

TEST_F(Dispatching, AReplayUnderNewOffsetsIsNotPublishedEvenAfterARestart) {
  const uplink::Command one = command("door");
  offer({one});
  answer();
  start();
  uplink::Command older = command("door"), copy = command("door");
  older.timestamp = one.timestamp + seconds(-10);
  older.age_ms = 10'000;
  copy.timestamp = one.timestamp;
  copy.value = one.value;
  offer({older, copy});
  EXPECT_THAT(outcomes, ElementsAre("0 published", "1 expired", "2 expired"));
}

TEST_F(Dispatching, AnotherDeclarationStartsThePositionsAgainAndEndsWhatWaits) {
  away = {"door"};
  offer({command("door")});
  declared = WallMillis{400};
  offer({command("lamp")});
  answer();
  EXPECT_THAT(outcomes, ElementsAre("0 expired", "1 published"));
}

TEST_F(Dispatching, TwinsDropWhatWaitsAndSayWhy) {
  away = {"door"};
  offer({command("door")});
  uplink::CommandOffer closed = offer_of({command("lamp")});
  closed.state = uplink::OfferState::twins;
  dispatcher->offered(now, closed);
  sync();
  EXPECT_THAT(outcomes, ElementsAre("0 refused"));
  EXPECT_THAT(published, IsEmpty());
  EXPECT_THAT(dispatcher->problem(), HasSubstr("two machines"));
}

TEST_F(Dispatching, PublishesAndPollsKeepToTheRate) {
  per_second = 2;
  start();
  std::vector<uplink::Command> all;
  for (int i = 0; i < 30; ++i) all.push_back(command(fmt::format("lamp-{}", i)));
  const std::size_t polls_before = polls.size();
  offer(all);
  EXPECT_EQ(published.size(), 2u);
  EXPECT_EQ(polls.size(), polls_before);
  pass(seconds(3));
  EXPECT_EQ(published.size(), 8u);
  EXPECT_EQ(polls.size(), polls_before + 1);
}

TEST_F(Dispatching, AFloodForOneDeviceIsRefusedAndTheNotesStayBounded) {
  away = {"door"};
  for (int i = 0; i < 1100; ++i) offer({command("door")});
  EXPECT_EQ(outcomes.size(), 1100 - Dispatcher::pending_of_device_max);
  EXPECT_EQ(outcomes.front(), "64 refused");
  EXPECT_EQ(disk.size(), Ledger::commands_max);
  offer({command("lamp")});
  EXPECT_EQ(published.size(), 1u);
}

TEST_F(Dispatching, NothingIsPublishedWhileTheLogIsFull) {
  full = true;
  offer({command("door")});
  pass(seconds(5));
  EXPECT_THAT(published, IsEmpty());
  EXPECT_THAT(dispatcher->problem(), HasSubstr("no room"));
  full = false;
  pass(seconds(1));
  EXPECT_EQ(published.size(), 1u);
}

TEST_F(Dispatching, AStopEndsWhatTheNextRunCouldNotPublish) {
  away = {"door", "state-1"};
  offer({command("door"), command("state-1"), command("lamp")});
  dispatcher->stop(now);
  EXPECT_FALSE(dispatcher->idle());
  answer();
  EXPECT_TRUE(dispatcher->idle());
  EXPECT_THAT(outcomes, ElementsAre("0 expired", "2 published"));
}

TEST_F(Dispatching, AnIdleSitePollsOnceInAPulseAndNamesAGatewayThatNeverAnswers) {
  offer({});
  pass(seconds(899));
  EXPECT_EQ(polls.size(), 1u);
  EXPECT_EQ(dispatcher->problem(), "");
  pass(seconds(100));
  EXPECT_THAT(dispatcher->problem(), HasSubstr("no gateway answers"));
}

TEST_F(Dispatching, ACommandThatReachedNobodyIsTriedAgainWithoutAWriteUntilItExpires) {
  offer({command("door")});
  const std::uint64_t writes = dispatcher->stored();
  for (std::size_t tries = 1; tries <= 4; ++tries) {
    ASSERT_EQ(published.size(), tries);
    answer(Kind::unheard);
    pass(seconds(9));
  }
  EXPECT_EQ(dispatcher->stored(), writes);
  answer();
  offer({command("lamp")});
  for (int i = 0; i < 60; ++i) {
    answer(Kind::unheard);
    pass(seconds(1));
  }
  EXPECT_THAT(outcomes, ElementsAre("0 published", "1 expired"));
}

TEST_F(Dispatching, AStateThatWasReplacedOnItsWayToNobodyIsNotTriedAgain) {
  offer({command("state-1")});
  offer({command("state-1")});
  answer(Kind::unheard);
  answer();
  EXPECT_THAT(outcomes, ElementsAre("0 replaced", "1 published"));
}

TEST_F(Dispatching, OnOffOnInOneMillisecondEndsWithOnAndItsReplayIsRefused) {
  const auto burst = [&](std::int64_t age_ms) {
    for (const char* value : {R"({"n":1})", R"({"n":0})", R"({"n":1})"}) {
      uplink::Command one = command("lamp");
      one.timestamp = WallMillis{1'000'000};
      one.value = value;
      one.age_ms = age_ms;
      offer({one});
      answer();
    }
  };
  burst(20'000);
  burst(30'000);
  EXPECT_THAT(outcomes,
              ElementsAre("0 published", "1 published", "2 published", "3 expired", "4 expired", "5 expired"));
}

TEST_F(Dispatching, AnOutdatedStateReplacesNoneThatWaits) {
  away = {"state-1"};
  std::vector<uplink::Command> all{command("state-1"), command("state-1")};
  all[1].timestamp = all[0].timestamp + seconds(-10);
  all[1].age_ms = 10'000;
  offer(all);
  away.clear();
  pass(seconds(1));
  answer();
  EXPECT_THAT(outcomes, ElementsAre("1 replaced", "0 published"));
}

TEST_F(Dispatching, TheCopyOfAReplacedStateWinsNeitherWhileItsSuccessorWaitsNorAfterwards) {
  away = {"state-1"};
  const uplink::Command first = command("state-1");
  const auto copy = [&] {
    uplink::Command one = first;
    one.position = command("state-1").position;
    return one;
  };
  offer({first, command("state-1"), copy()});
  away.clear();
  pass(seconds(1));
  answer();
  start();
  offer({copy()});
  EXPECT_THAT(outcomes, ElementsAre("0 replaced", "2 replaced", "1 published", "3 expired"));
}

TEST_F(Dispatching, ABurstOfStatesBehindOneThatIsUnderWayEndsWithItsLast) {
  offer({command("state-1")});
  std::vector<uplink::Command> burst{command("state-1"), command("state-1"), command("state-1")};
  burst[1].timestamp = burst[2].timestamp = burst[0].timestamp;
  burst[2].value = burst[0].value;
  offer(burst);
  answer();
  answer();
  EXPECT_THAT(outcomes, ElementsAre("1 replaced", "2 replaced", "0 published", "3 published"));
}

TEST_F(Dispatching, ACommandIsNamedWhileItWaitsForItsReceiverAlsoDuringARetry) {
  away = {"door"};
  offer({command("door")});
  EXPECT_EQ(dispatcher->held_up(), "a command of t for door waits, because it was away");
  away.clear();
  pass(seconds(1));
  answer(Kind::unheard);
  pass(seconds(5));
  EXPECT_THAT(dispatcher->held_up(), HasSubstr("reached nobody"));
  answer();
  EXPECT_EQ(dispatcher->held_up(), "");
}

TEST(CommandReceiver, ARetainedOnlineProvesNothingOfAHubThatCanAnswer) {
  const Instant now = Instant{} + seconds(9);
  Receiver hub(Instant{});
  EXPECT_EQ(hub.obstacle(now, false, true), "");
  EXPECT_EQ(hub.obstacle(now, true, true), "was not known to be online");
  hub.can_answer();
  hub.said(now, true, true);
  EXPECT_EQ(hub.obstacle(now, true, true), "did not answer");
  EXPECT_EQ(hub.obstacle(now, true, false), "");
  hub.answered();
  EXPECT_EQ(hub.obstacle(now, true, true), "");
  hub.said(now, false, false);
  EXPECT_EQ(hub.obstacle(now, false, true), "was offline");
}

TEST(CommandOutcome, TheStrongestCountsInAnyOrder) {
  using fleet::Fate;
  const std::vector<fleet::CommandOutcome> rising{
      {{}, Fate::unknown}, {{}, Fate::unknown, "", "a"}, {{}, Fate::expired, "", "a"}, {{}, Fate::published, "", "a"}};
  for (std::size_t i = 0; i < rising.size(); ++i)
    for (std::size_t j = 0; j < rising.size(); ++j) EXPECT_EQ(supersedes(rising[i], rising[j]), i > j);
}

}  // namespace
}  // namespace edgelog::commands
