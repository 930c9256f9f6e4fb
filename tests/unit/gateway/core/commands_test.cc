#include "gateway/core/commands.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "common/fleet/declaration.h"
#include "gateway/core/proof.h"

namespace edgelog::gateway {
namespace {

using uplink::OfferState;
using uplink::RunId;

constexpr WallMillis declared_at{1'700'000'000'000};
constexpr LeaderEpoch first_epoch{3};

// A gateway beside a log that takes every write at once, unless a test takes the writes itself.
class CommandsTest : public ::testing::Test {
 protected:
  explicit CommandsTest(CommandLimits limits = {}) : core(limits) {
    core.own(Shards().set());
    declare();
  }

  void declare(LeaderEpoch epoch = first_epoch, Duration wait = seconds(3600)) {
    core.declare({{"setpoints", {wait, declared_at, epoch}}});
  }
  void catch_up() {
    for (const std::string_view topic : {std::string_view("setpoints"), uplink::outcomes_topic, fleet::handovers_topic})
      core.caught_up(std::string(topic), now);
  }
  LoggedCommand command(const std::string& key = "ams/office", std::optional<WallMillis> sent = {}) {
    LoggedCommand made{
        {"setpoints", first_epoch, Offset{end++}, sent.value_or(wall)}, key, R"({"t":18})", {"correlation", "7"}};
    core.logged(wall, made);
    return made;
  }
  void poll(const std::string& agent = "ams", RunId run = RunId{1}, uplink::CommandPosition taken = {}) {
    core.polled(now, agent, {run, now, "ams", "setpoints", taken});
  }
  void pass(Duration time) {
    now = now + time;
    wall = wall + time;
  }
  // Without reading or writing the log.
  std::vector<uplink::CommandOffer> offers() {
    std::vector<uplink::CommandOffer> sent;
    while (core.deadline(now, wall) <= now)
      core.offer(now, wall, [&](const std::string&, const uplink::CommandOffer& offer) {
        sent.push_back(offer);
        return true;
      });
    return sent;
  }
  std::vector<uplink::Command> offered() {
    catch_up();
    std::vector<uplink::CommandOffer> sent = offers();
    for (const Handover& handover : core.take_handovers(100)) core.logged(handover);
    for (const uplink::CommandOffer& offer : offers()) sent.push_back(offer);
    std::vector<uplink::Command> commands;
    for (const uplink::CommandOffer& offer : sent) {
      state = offer.state;
      commands.insert(commands.end(), offer.commands.begin(), offer.commands.end());
    }
    return commands;
  }
  std::vector<ServerOutcome> outcomes() {
    catch_up();
    return core.take_outcomes(now, wall, 10'000);
  }

  Commands core;
  Instant now{1'000'000'000};
  WallMillis wall = declared_at + seconds(60);
  std::int64_t end = 0;
  OfferState state = OfferState::open;
};

TEST_F(CommandsTest, NothingIsOfferedBeforeItsHandoverWasReadBack) {
  core.prove_with("secret");
  catch_up();
  poll();
  const LoggedCommand made = command();
  const std::int64_t proof = proof_of("secret", {"ams", made.key, made.id, made.correlation});
  EXPECT_TRUE(offers().empty());
  const auto lost = core.take_handovers(100);
  ASSERT_EQ(lost.size(), 1U);
  pass(seconds(2));
  EXPECT_TRUE(offers().empty());
  EXPECT_EQ(core.take_handovers(100), lost);
  core.logged(lost[0]);
  const auto sent = offers();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].held_ms, 2000);
  EXPECT_EQ(sent[0].commands, (std::vector<uplink::Command>{{.position = lost[0].through,
                                                             .timestamp = declared_at + seconds(60),
                                                             .age_ms = 2000,
                                                             .device = "office",
                                                             .value = R"({"t":18})",
                                                             .correlation = {"correlation", "7"},
                                                             .proof = proof}}));
}

TEST_F(CommandsTest, APollWaitsUntilAllThreeTopicsWereRead) {
  command();
  poll();
  core.caught_up("setpoints", now);
  core.caught_up(std::string(fleet::handovers_topic), now);
  EXPECT_TRUE(offers().empty());
  EXPECT_TRUE(core.take_handovers(100).empty());
  EXPECT_EQ(offered().size(), 1U);
}

TEST_F(CommandsTest, AnUnansweredOfferIsRepeatedAndNothingMoreIsHandedOver) {
  poll();
  command();
  const auto first = offered();
  ASSERT_EQ(first.size(), 1U);
  command();
  EXPECT_TRUE(offered().empty());
  pass(seconds(5));
  const auto repeated = offered();
  ASSERT_EQ(repeated.size(), 1U);
  EXPECT_TRUE(repeated[0].superseded);
  poll("ams", RunId{1}, first[0].position);
  const auto next = offered();
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next[0].position.offset, Offset{1});
  EXPECT_FALSE(next[0].superseded);
}

TEST_F(CommandsTest, ABacklogComesInOrderAndInBoundedOffers) {
  for (int i = 0; i < 100; ++i) command();
  uplink::CommandPosition taken;
  for (std::int64_t next = 0; next < 100;) {
    poll("ams", RunId{1}, taken);
    const auto some = offered();
    ASSERT_FALSE(some.empty());
    EXPECT_LE(some.size(), uplink::offer_commands_max);
    for (const uplink::Command& one : some) EXPECT_EQ(one.position.offset, Offset{next++});
    taken = some.back().position;
  }
}

TEST_F(CommandsTest, OnlyTheFirstRunGetsACommandAsFresh) {
  poll();
  command();
  EXPECT_FALSE(offered().at(0).handed_before);
  pass(seconds(1));
  poll("ams", RunId{2});
  for (const auto& offer : offers()) EXPECT_TRUE(offer.commands.empty()) << "the log was not read since this run came";
  pass(seconds(1));
  EXPECT_TRUE(offered().at(0).handed_before);
}

TEST_F(CommandsTest, ARunThatAnotherHasFollowedGetsNothingAsFresh) {
  poll();
  command();
  const uplink::CommandPosition first = offered().at(0).position;
  command();
  core.logged(Handover{{"setpoints", "ams"}, {"ams", RunId{2}}, {first.declared, first.epoch, Offset{1}}});
  poll();
  for (const uplink::Command& one : offered()) EXPECT_TRUE(one.handed_before);
}

TEST_F(CommandsTest, AGatewayThatLagsBehindAHandoverOffersNothing) {
  command();
  core.logged(Handover{{"setpoints", "ams"}, {"ams", RunId{1}}, {declared_at, first_epoch, Offset{1}}});
  poll();
  EXPECT_TRUE(offered().empty());
  command();
  EXPECT_EQ(offered().size(), 2U);
}

TEST_F(CommandsTest, AnOutcomeClosesACommandInWhicheverOrderTheTopicsAreRead) {
  const LoggedCommand made{{"setpoints", first_epoch, Offset{0}, wall}, "ams/office", "{}"};
  const std::function<void()> reads[] = {
      [&] { core.logged(wall, made); }, [&] { core.logged(LoggedOutcome{made.id}); },
      [&] { core.logged(Handover{{"setpoints", "ams"}, {"ams", RunId{9}}, {declared_at, first_epoch, Offset{0}}}); }};
  std::array order{0U, 1U, 2U};
  do {
    declare();
    for (const unsigned i : order) reads[i]();
    EXPECT_EQ(core.log().size(), 0U) << order[0] << order[1] << order[2];
  } while (std::ranges::next_permutation(order).found);
}

TEST_F(CommandsTest, AfterDeletedHandoversWhatWaitedIsNotFreshAndWhatFollowsIs) {
  core.miss_handovers();
  command();
  catch_up();
  command();
  poll();
  const auto both = offered();
  ASSERT_EQ(both.size(), 2U);
  EXPECT_TRUE(both[0].handed_before);
  EXPECT_FALSE(both[1].handed_before);
}

TEST_F(CommandsTest, WhatTheTopicHeldAtItsDeclarationIsHistoryWhateverItsTimestamp) {
  for (const bool again : {false, true}) {
    core.declare({{"setpoints", {seconds(3600), declared_at, first_epoch, {first_epoch, Offset{end + 1}}, again}}});
    command();
    command();
    poll();
    const auto both = offered();
    ASSERT_EQ(both.size(), 2U);
    EXPECT_TRUE(both[0].history);
    EXPECT_EQ(both[0].handed_before, again);
    EXPECT_FALSE(both[1].history || both[1].handed_before);
  }
}

TEST_F(CommandsTest, ACommandGetsItsOutcomeAfterAnyTimeWithoutAGateway) {
  const WallMillis sent = wall;
  pass(seconds(400 * 86'400));
  const LoggedCommand answered = command("ams/a", sent), forgotten = command("ams/b", sent);
  core.logged(LoggedOutcome{answered.id});
  EXPECT_EQ(core.log().first_open("setpoints"), forgotten.id.offset);
  const auto said = outcomes();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said[0].outcome.id, forgotten.id);
  core.logged(LoggedOutcome{forgotten.id});
  EXPECT_FALSE(core.log().first_open("setpoints"));
}

TEST_F(CommandsTest, WhatIsOlderThanTheDeclarationOrARestoreIsHistory) {
  command("ams/a", WallMillis{declared_at.value() - 1});
  command("ams/b");
  poll();
  const auto before = offered();
  ASSERT_EQ(before.size(), 2U);
  EXPECT_TRUE(before[0].history);
  EXPECT_FALSE(before[1].history);
  for (const std::int32_t leap : {999, 1000}) {
    declare(LeaderEpoch{first_epoch.value() + leap});
    command();
    poll();
    EXPECT_EQ(offered().at(0).history, leap == 1000);
  }
}

TEST_F(CommandsTest, ACommandFromTheFutureDoesNotRipen) {
  command("ams/office", wall + seconds(600));
  pass(seconds(601));
  poll();
  EXPECT_EQ(offered().at(0).age_ms, -600'000);
}

TEST_F(CommandsTest, AGatewayWhoseClockIsBehindGoesByTheLogs) {
  command();
  core.log_time(now, wall + seconds(1800));
  pass(seconds(1));
  poll();
  EXPECT_EQ(offered().at(0).age_ms, 1'801'000);
}

TEST_F(CommandsTest, TwinsAndTwoAgentsOfASiteGetNothing) {
  command();
  core.twin("ams", true);
  poll();
  EXPECT_TRUE(offered().empty());
  EXPECT_EQ(state, OfferState::twins);
  core.twin("ams", false);
  poll("ams-2", RunId{2});
  EXPECT_TRUE(offered().empty());
  EXPECT_EQ(state, OfferState::other_agent);
  core.offline(wall, "ams-2");
  EXPECT_EQ(offered().size(), 1U);
  core.offline(wall, "ams");
  poll("ams-2", RunId{2});
  EXPECT_TRUE(offered().empty()) << "it belongs to the other agent";
}

TEST_F(CommandsTest, AnAgentThatOnlyClaimsASiteTakesAndStopsNothing) {
  core.logged(SiteAssignment{"ams", "ams"});
  core.logged(SiteAssignment{"rtm", "rtm"});
  command();
  for (const char* stranger : {"rtm", "new"}) {
    poll(stranger, RunId{2});
    EXPECT_TRUE(offered().empty()) << stranger;
    EXPECT_EQ(state, OfferState::other_agent);
  }
  poll();
  EXPECT_FALSE(offered().at(0).handed_before);
}

TEST_F(CommandsTest, NobodyIsTurnedAwayBeforeTheRegisterWasRead) {
  poll();
  poll("rtm", RunId{2});
  EXPECT_TRUE(offers().empty());
}

TEST_F(CommandsTest, CommandsFollowAMove) {
  core.logged(SiteAssignment{"ams", "ams"});
  core.logged(SiteAssignment{"box", "rtm"});
  poll();
  poll("box", RunId{2});
  EXPECT_TRUE(offered().empty());
  core.logged(SiteAssignment{"ams", "ams", true});
  core.logged(SiteAssignment{"box", "ams", false, {3, 0}});
  const LoggedCommand made = command();
  ASSERT_EQ(offered().size(), 1U);
  core.logged(LoggedOutcome{made.id});
  EXPECT_EQ(core.log().size(), 0U);
}

TEST_F(CommandsTest, TheServerNamesAnAgentThatIsNotRecorded) {
  core.logged(SiteAssignment{"ams", "ams"});
  poll("box");
  command();
  pass(seconds(3600));
  EXPECT_EQ(outcomes().at(0).outcome.reason, "only agent box has asked for it, which is not recorded for site ams");
}

TEST_F(CommandsTest, ASuccessorGetsWhatWasHandedToTheBoxBeforeIt) {
  core.logged(SiteAssignment{"ams", "ams"});
  poll();
  command();
  ASSERT_EQ(offered().size(), 1U);
  core.logged(SiteAssignment{"ams", "ams", true});
  core.logged(SiteAssignment{"box", "ams"});
  poll("box", RunId{2});
  EXPECT_TRUE(offered().at(0).handed_before);
}

TEST_F(CommandsTest, TheLastCommandIsTheNewestUnlessItIsOutdatedOrFromTheFuture) {
  for (const int second : {0, -2, -6, 60}) command("ams/office", wall + seconds(second));
  poll();
  std::vector<bool> superseded;
  for (const uplink::Command& one : offered()) superseded.push_back(one.superseded);
  EXPECT_EQ(superseded, (std::vector<bool>{true, false, true, false}));
}

TEST_F(CommandsTest, ACopyOfAnEarlierCommandSupersedesNoNewerOne) {
  core.logged(LoggedOutcome{command().id});
  for (const int second : {1, 2, 2, 1, 0}) command("ams/office", wall + seconds(second));
  poll();
  std::vector<bool> superseded;
  for (const uplink::Command& one : offered()) superseded.push_back(one.superseded);
  EXPECT_EQ(superseded, (std::vector<bool>{true, true, false, true, true}));
}

TEST_F(CommandsTest, WhatMayBeACopyFromBeforeTheBookmarkSupersedesNoNewerCommand) {
  core.begin_at("setpoints", {first_epoch, Offset{end = 5}});
  for (const int second : {1, 2, 0}) command("ams/office", wall + seconds(second));
  poll();
  std::vector<bool> superseded;
  for (const uplink::Command& one : offered()) superseded.push_back(one.superseded);
  EXPECT_EQ(superseded, (std::vector<bool>{true, false, false}));
}

TEST_F(CommandsTest, ANextRunRepeatsNoCommandThatALaterOneWithAnEarlierTimeMayHaveFollowed) {
  core.begin_at("setpoints", {first_epoch, Offset{end = 5}});
  for (const int second : {2, 0}) command("ams/office", wall + seconds(second));
  poll();
  EXPECT_FALSE(offered().at(0).superseded);
  poll("ams", RunId{2});
  const auto again = offered();
  EXPECT_TRUE(again.at(0).superseded);
  EXPECT_FALSE(again.at(1).superseded);
}

// Whether a command lies in the future depends on when a gateway reads it.
TEST_F(CommandsTest, ANextRunRepeatsNoCommandWhoseSuccessorAnotherGatewayMayHaveTakenForTheNewest) {
  for (const int second : {0, -9}) command("ams/office", wall + seconds(second));
  for (const int second : {0, 9}) command("ams/hall", wall + seconds(second));
  poll();
  const auto first = offered();
  EXPECT_FALSE(first.at(0).superseded || first.at(2).superseded);
  poll("ams", RunId{2});
  const auto again = offered();
  EXPECT_TRUE(again.at(0).superseded);
  EXPECT_TRUE(again.at(2).superseded);
}

TEST_F(CommandsTest, AnOutdatedCommandThatNoRunHasHadLeavesTheHeldOneToTheNextRun) {
  command("ams/office");
  poll();
  EXPECT_EQ(offered().size(), 1U);
  poll("ams", RunId{2});
  command("ams/office", wall + seconds(-9));
  const auto again = offered();
  EXPECT_TRUE(again.at(0).handed_before);
  EXPECT_FALSE(again.at(0).superseded);
}

TEST_F(CommandsTest, ASiteThatIsRecordedLaterGetsItsCommandsWithSlashesInOrder) {
  for (const char* key : {"ams/office/west", "ams/annex/hall", "ams/office"}) command(key);
  poll();
  EXPECT_TRUE(offered().empty());
  core.logged(SiteAssignment{"ams", "ams"});
  core.logged(SiteAssignment{"annex", "ams/annex"});
  command("ams/office/west");
  const auto given = offered();
  ASSERT_EQ(given.size(), 3U);
  EXPECT_EQ(given[0].device, "office/west");
  EXPECT_TRUE(given[0].superseded && !given[0].handed_before);
  EXPECT_EQ(given[1].device, "office");
}

TEST_F(CommandsTest, ASiteThatNobodyRecordsGetsItsOtherCommandsAndTheSenderLearnsWhy) {
  for (const char* key : {"ams/office/west", "ams/office"}) command(key);
  poll();
  pass(seconds(30));
  EXPECT_EQ(offered().at(0).device, "office");
  pass(seconds(3600));
  EXPECT_NE(outcomes().at(0).outcome.reason.find("agent move"), std::string::npos);
}

TEST_F(CommandsTest, AKeyWithSlashesKeepsItsSiteOrFindsTheOnlyOneThatFits) {
  core.logged(SiteAssignment{"ams", "ams"});
  core.logged(SiteAssignment{"annex", "ams/annex"});
  for (const char* key : {"ams/a/b/c", "ams/annex/b", "campus/a/b", "ams/annex/b/c"}) command(key);
  poll();
  const auto given = offered();
  ASSERT_EQ(given.size(), 1U);
  EXPECT_EQ(given[0].device, "a/b/c");
  const auto said = outcomes();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said[0].key, "ams/annex/b/c");
  EXPECT_EQ(said[0].outcome.fate, fleet::Fate::refused);
  EXPECT_FALSE(core.log().sites().serves("new", "ams/a/b"));
}

TEST_F(CommandsTest, APollIsAnsweredAgainWhenItsTopicIsDeclared) {
  core.declare({});
  poll();
  EXPECT_EQ(offers().at(0).state, OfferState::not_declared);
  declare();
  catch_up();
  const auto sent = offers();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].state, OfferState::open);
  EXPECT_EQ(sent[0].wait_ms, 3'600'000);
}

TEST_F(CommandsTest, WhatWasTakenUnderAnotherDeclarationHidesNothing) {
  command();
  poll("ams", RunId{1}, {declared_at + seconds(1), first_epoch, Offset{50}});
  EXPECT_EQ(offered().size(), 1U);
}

TEST_F(CommandsTest, AtTheDeadlineTheServerSaysUnknownUntilItReadsThat) {
  poll();
  core.offline(wall, "ams");
  const LoggedCommand made = command();
  pass(seconds(3599));
  EXPECT_TRUE(outcomes().empty());
  pass(seconds(1));
  EXPECT_TRUE(core.take_outcomes(now, wall, 10).empty()) << "the outcomes were not read since the deadline";
  const auto said = outcomes();
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said[0].correlation, made.correlation);
  EXPECT_EQ(said[0].outcome, (fleet::CommandOutcome{made.id, fleet::Fate::unknown,
                                                    "agent ams has been offline for 1 h 0 min", "", made.value}));
  poll();
  EXPECT_TRUE(offered().empty());
  EXPECT_TRUE(outcomes().empty());
  pass(seconds(30));
  EXPECT_EQ(outcomes().size(), 1U);
  core.logged(LoggedOutcome{made.id});
  EXPECT_EQ(core.log().size(), 0U);
}

TEST_F(CommandsTest, AGatewayServesOnlyItsShards) {
  core.own({});
  command();
  poll();
  EXPECT_TRUE(offered().empty());
  pass(seconds(3600));
  EXPECT_TRUE(outcomes().empty());
  core.own(Shards().set());
  pass(seconds(5));
  EXPECT_EQ(outcomes().size(), 1U);
}

TEST_F(CommandsTest, WhatNoSiteCanBeGivenIsRefusedAtOnce) {
  catch_up();
  for (const char* key : {"", "ams", "ams/", "/office", "\xff/office"}) command(key);
  command("ams/" + std::string(1000, 'x'));
  const auto said = outcomes();
  ASSERT_EQ(said.size(), 6U);
  for (const ServerOutcome& one : said) {
    EXPECT_EQ(one.outcome.fate, fleet::Fate::refused);
    core.logged(LoggedOutcome{one.outcome.id});
  }
  EXPECT_EQ(core.log().size(), 0U);
}

TEST_F(CommandsTest, AnyTimestampGetsAnOutcome) {
  catch_up();
  for (const std::int64_t time : {std::int64_t{-1}, INT64_MIN, INT64_MAX}) command("ams/office", WallMillis{time});
  pass(seconds(3600));
  EXPECT_EQ(outcomes().size(), 3U);
}

TEST_F(CommandsTest, AnOfferWithoutRoomIsKept) {
  catch_up();
  poll();
  core.offer(now, wall, [](const std::string&, const uplink::CommandOffer&) { return false; });
  EXPECT_GT(core.deadline(now, wall), now);
  core.room();
  EXPECT_EQ(offers().size(), 1U);
}

class FewCommandsTest : public CommandsTest {
 protected:
  FewCommandsTest()
      : CommandsTest(
            {.channel_commands_max = 3, .waiting_bytes_max = 4000, .early_outcomes_max = 2, .agent_polls_max = 2}) {}
};

TEST_F(FewCommandsTest, ALoopingServiceCrowdsOutOnlyTheOldestOfItsOwnSite) {
  command("rtm/office");
  for (int i = 0; i < 5; ++i) command();
  const auto said = outcomes();
  ASSERT_EQ(said.size(), 2U);
  EXPECT_EQ(said[1].outcome.id.offset, Offset{2});
  EXPECT_TRUE(said[1].outcome.reason.starts_with("too many commands wait"));
  poll();
  EXPECT_EQ(offered().at(0).position.offset, Offset{3});
}

TEST_F(FewCommandsTest, SupersededCommandsAreEvictedFirst) {
  command("ams/boiler");
  for (int i = 0; i < 5; ++i) command("ams/valve");
  EXPECT_EQ(outcomes().size(), 3U);
  poll();
  EXPECT_EQ(offered().at(0).device, "boiler");
}

TEST_F(FewCommandsTest, ReadingPausesUntilTheOutcomesOfTheExcessAreInTheLog) {
  while (core.log().has_room_for_commands()) command("site" + std::to_string(end) + "/office");
  for (const ServerOutcome& one : outcomes()) core.logged(LoggedOutcome{one.outcome.id});
  EXPECT_TRUE(core.log().has_room_for_commands());
  EXPECT_EQ(core.log().size(), 7U);
}

TEST_F(FewCommandsTest, OutcomesOfCommandsBeforeTheBookmarkTakeNoRoom) {
  core.begin_at("setpoints", {first_epoch, Offset{end = 5}});
  for (std::int64_t offset = 0; offset <= end; ++offset)
    core.logged(LoggedOutcome{{"setpoints", first_epoch, Offset{offset}, wall}});
  command();
  EXPECT_EQ(core.log().size(), 0U);
}

TEST_F(FewCommandsTest, AnAgentHasFewPolls) {
  for (const char* topic : {"a", "b", "c"}) core.polled(now, "ams", {RunId{1}, now, "ams", topic});
  EXPECT_EQ(offers().size(), 2U);
}

}  // namespace
}  // namespace edgelog::gateway
