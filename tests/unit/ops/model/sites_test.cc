#include <gtest/gtest.h>

#include "ops/model/alerts.h"
#include "ops/model/site_summary.h"
#include "tests/unit/ops/model/estate.h"

namespace edgelog::ops {
namespace {

class Sites : public testing::Test, public Estate {
 protected:
  void SetUp() override {
    connect("a1", "clinic");
    label("a1", "north");
    watch();
  }
};

TEST(Scope, PatternsMatchWholeNames) {
  for (const char* pattern : {"*", "ams-*", "*-01", "a*-*1", "ams-01", "ams-01*"})
    EXPECT_TRUE(matches_pattern(pattern, "ams-01"));
  for (const char* pattern : {"", "ams", "ams-0", "*-0", "ams-01*1", "a*x*1"})
    EXPECT_FALSE(matches_pattern(pattern, "ams-01"));
  EXPECT_FALSE((Scope{{}, {"*"}}.has_topic("edgelog.fleet")));
}

TEST_F(Sites, AMovedAgentLeavesItsEventsAndLabelsWithTheOldBuilding) {
  move("a1", "school");
  connect("a1", "school");
  for (const Scope& old : {scope("clinic"), scope("region=north"), released_scope("region=north")}) {
    EXPECT_TRUE(sees(old, "a1", "clinic/ward"));
    EXPECT_FALSE(sees(old, "a1", "school/gym"));
  }
  for (const Scope& other : {scope("school"), scope("a1"), released_scope("a1")}) {
    EXPECT_FALSE(sees(other, "a1", "clinic/ward"));
    EXPECT_TRUE(sees(other, "a1", "school/gym"));
  }
}

TEST_F(Sites, AnAgentThatReturnsBringsNoOldLabelsBack) {
  move("a1", "school");
  move("a2", "clinic");
  label("a2", "south");
  move("a2", "mill");
  move("a1", "clinic");
  EXPECT_TRUE(sees(scope("region=south"), "a1", "clinic/ward"));
  EXPECT_FALSE(sees(scope("region=north"), "a1", "clinic/ward"));
}

TEST_F(Sites, AnInterruptedMoveLeavesTheBuildingItsLabels) {
  move("a1", "mill");
  move("a2", "clinic");
  label("a2", "south");
  interrupt_move("a2", "school");
  EXPECT_EQ(survey().site_register->present("a2")->site, "clinic");
  EXPECT_FALSE(sees(scope("region=north"), "a2", "clinic/ward"));
  EXPECT_EQ(labels_text(labels_of(presence_of(survey()), "clinic")), "region=south");  // They route its alarms.

  move("a2", "school");
  EXPECT_TRUE(sees(scope("region=south"), "a2", "clinic/ward"));
  EXPECT_FALSE(sees(scope("region=south"), "a2", "school/gym"));
}

TEST_F(Sites, AWordThatNamedBoxAndBuildingStaysWithTheBuilding) {
  connect("ams-1", "ams-1");
  move("ams-1", "rtm-2");
  for (const char* word : {"ams-1", "ams-*"}) {
    EXPECT_TRUE(sees(scope(word), "ams-1", "ams-1/door"));
    EXPECT_FALSE(sees(scope(word), "ams-1", "rtm-2/door"));
  }
}

TEST_F(Sites, AClaimGainsNothingUntilItIsConfirmed) {
  forget("a1");
  connect("a2", "clinic");
  watch();
  EXPECT_FALSE(sees(scope("*"), "a2", "clinic/ward"));
  EXPECT_TRUE(view_of(survey(), scope("*")).snapshot.agents.empty());
  const std::vector<Finding> findings = findings_of(survey());
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_EQ(findings[0].site, "");
  EXPECT_EQ(findings[0].note, "it reports clinic but serves no site; `edgelog agent move a2 --site clinic`");
  move("a2", "clinic");
  EXPECT_TRUE(findings_of(survey()).empty());
  for (const char* agent : {"a1", "a2"}) EXPECT_TRUE(sees(released_scope("region=north"), agent, "clinic/ward"));
}

TEST_F(Sites, TheConfirmingCommandQuotesTheClaim) {
  connect("a1", "x'; reboot");
  EXPECT_TRUE(claim_text(survey().agents[0]).ends_with(R"(--site 'x'\''; reboot'`)"));
}

TEST_F(Sites, OfTwoNewAgentsTheEarlierReportCounts) {
  connect("z", "school");
  connect("b", "school");
  EXPECT_TRUE(sees(scope("school"), "z", "school/gym"));
  EXPECT_FALSE(sees(scope("school"), "b", "school/gym"));
}

TEST_F(Sites, TheLastReportOfAForgottenAgentIsNoFirstReport) {
  forget("a1", false);
  watch();
  connect("a1", "school");
  EXPECT_EQ(survey().agents[0].site(), "school");
}

TEST_F(Sites, AnUnreadRegisterIsNoUpgrade) {
  connect("a2", "clinic");
  EXPECT_FALSE(view_of(survey(false), scope("clinic")).has_event("clinic/ward", producer("a2")));
  EXPECT_FALSE(survey(false).site_register);
}

TEST_F(Sites, ALostRegisterShowsNothingUntilItIsRebuilt) {
  connect("a2", "clinic");
  watched.clear();
  connect("a3", "school");
  watch();
  EXPECT_TRUE(watched.empty());
  for (const Scope& viewer : {scope("*"), released_scope("*"), released_scope("region=north")}) {
    const View view = view_of(survey(), viewer);
    EXPECT_TRUE(view.senders.empty());
    EXPECT_EQ(view.snapshot.unreadable.size(), 1U);
  }
  ASSERT_EQ(findings_of(survey()).size(), 1U);
  EXPECT_EQ(findings_of(survey())[0].kind, "register_lost");

  move("a2", "mill");
  rebuild();
  EXPECT_TRUE(sees(scope("region=north"), "a1", "clinic/ward"));
  EXPECT_FALSE(sees(scope("*"), "a2", "clinic/ward"));
  connect("a4", "farm");
  EXPECT_TRUE(sees(scope("farm"), "a4", "farm/gate"));
}

TEST_F(Sites, ARebuildShowsNoLossOfAFormerSite) {
  const std::int64_t before_ms = now_ms;
  connect("a1", "mill");
  move("a1", "mill");
  watched.clear();
  rebuild();
  for (const std::int64_t last_ms : {before_ms, now_ms}) {
    Snapshot all = survey();
    all.losses = {{{"edgelog.dead-letters", "agent", "a1", "doors", "malformed"}, {1, 1, last_ms, last_ms}}};
    all.notices = {
        std::make_shared<const Notice>(Notice{"dead_letters", "a1", "", last_ms, "Malformed/doors", "mill"})};
    const Snapshot own = view_of(all, scope("mill")).snapshot;
    EXPECT_EQ(own.losses.empty(), last_ms == before_ms);
    EXPECT_EQ(own.notices.empty(), last_ms == before_ms);
  }
}

TEST_F(Sites, ALossThatGoesOnAfterAMoveOrARebuildIsCountedFromThen) {
  Losses losses;
  const auto lose = [&](int events) {
    const std::string gap = R"({"agent":"a1","reason":"age","count":)" + std::to_string(events) + "}";
    Snapshot all = survey();
    losses.add("edgelog.gaps", {.record = {.value = as_bytes(gap)}}, now_ms, all.site_register.get());
    all.losses = losses.all();
    return totals_of(view_of(all, scope("mill")).snapshot).lost;
  };
  EXPECT_EQ(lose(100), 0);
  connect("a1", "mill");
  move("a1", "mill");
  EXPECT_EQ(lose(20), 20);
  EXPECT_EQ(lose(3), 23);
  watched.clear();
  rebuild();
  EXPECT_EQ(lose(4), 4);
  EXPECT_EQ(losses.all().at(0).events, 127);
}

TEST_F(Sites, ASiteThatIsOnlyListedIsShownToNoViewer) {
  watched["listed/mill"] = R"({"v":1})";
  EXPECT_EQ(survey().buildings.size(), 2U);
  EXPECT_TRUE(view_of(survey(), scope("mill")).snapshot.buildings.empty());
}

TEST_F(Sites, AViewerLearnsThatAlarmsArePaused) {
  Snapshot all = survey();
  EXPECT_FALSE(view_of(all, scope("clinic")).snapshot.watch.misses_alarms(all.at_ms));
  all.watch.paused = true;
  const View view = view_of(all, scope("clinic"));
  EXPECT_TRUE(view.snapshot.watch.misses_alarms(all.at_ms));
  ASSERT_FALSE(view.snapshot.alerts.empty());
  EXPECT_EQ(view.snapshot.alerts[0].kind, "paused");
}

TEST_F(Sites, ASiteIsFoundByItsNameAndThenByItsPresentAgents) {
  move("clinic", "school");
  move("a1", "mill");
  const Snapshot all = survey();
  EXPECT_EQ(summarize_site(all, "a1")->name, "mill");
  EXPECT_EQ(summarize_site(all, "clinic")->name, "clinic");
  EXPECT_FALSE(summarize_site(view_of(all, scope("clinic")).snapshot, "a1"));
  forget("a1");
  EXPECT_FALSE(summarize_site(survey(), "a1"));
}

TEST_F(Sites, AnOldAgentServesItsNameUntilItReports) {
  connect("old", "");
  watch();
  EXPECT_TRUE(sees(released_scope("old"), "old", "old/door"));
  connect("old", "mill");
  EXPECT_TRUE(sees(released_scope("old"), "old", "mill/door"));
}

TEST_F(Sites, AnOldAgentKeepsItsSiteWhenANewBoxArrives) {
  connect("old", "");
  move("a2", "old");
  EXPECT_TRUE(sees(scope("old"), "old", "old/door"));
}

TEST(SitesAtTheUpgrade, AnOldAgentKeepsTheSiteThatItShares) {
  Estate estate;
  estate.connect("clinic", "");
  estate.connect("pharmacy", "clinic");
  estate.watch();
  EXPECT_TRUE(estate.sees(Estate::released_scope("clinic"), "clinic", "clinic/ward"));
  EXPECT_FALSE(estate.sees(Estate::released_scope("clinic"), "pharmacy", "clinic/till"));
}

TEST_F(Sites, NamesThatBeginAlikeAreDifferentSites) {
  connect("a2", "clinic/b");
  watch();
  EXPECT_FALSE(sees(scope("clinic"), "a2", "clinic/b/door"));
  EXPECT_FALSE(sees(scope("clinic"), "a1", "clinic-2/door"));
  EXPECT_TRUE(sees(scope("clinic"), "a1", "clinic/b/door"));
  connect("a1", "clinic/b");
  EXPECT_FALSE(sees(scope("clinic"), "a1", "clinic/b/door"));
}

TEST_F(Sites, ASiteCannotCallItselfALabel) {
  connect("a2", "region=north");
  EXPECT_FALSE(sees(scope("region=north"), "a2", "region=north/door"));
}

TEST_F(Sites, AgentsWhoseProducerIdsCollideAreHiddenWhereBothSend) {
  std::map<std::int64_t, std::string> names;
  std::string one, other;
  for (int number = 0; one.empty(); ++number) {
    other = "site-" + std::to_string(number);
    if (const auto [earlier, is_new] = names.emplace(sender_named(other), other); !is_new) one = earlier->second;
  }
  connect(one, "mill");
  connect(other, "farm");
  watch();
  EXPECT_TRUE(sees(scope("mill"), one, "mill/door"));
  EXPECT_FALSE(sees(scope("mill"), other, "farm/door"));
  connect(other, "mill");
  EXPECT_FALSE(sees(scope("mill"), other, "mill/door"));
  EXPECT_EQ(view_of(survey(), scope("mill")).snapshot.unreadable.size(), 1U);
}

TEST_F(Sites, AChangeSaysWhoGainsAndWhoLoses) {
  const Viewers viewers{{"ada", scope("region=north")}, {"bo", scope("region=south")}, {"cy", released_scope("a1")}};
  const auto effects_of = [&](const auto& step) {
    const Snapshot before = survey();
    step();
    std::string text;
    for (const SiteEffect& effect : effects_between(before.buildings, survey().buildings, viewers))
      text += effect.site + ": " + effect.text() + '\n';
    return text;
  };
  EXPECT_EQ(effects_of([&] { label("a1", "south"); }),
            "clinic: no longer seen by ada; now seen by bo; label region: north -> south\n");
  EXPECT_EQ(effects_of([&] { move("a1", "school"); }),
            "clinic: no longer seen by cy; a1 leaves it\nschool: now seen by cy; a1 serves it\n");
  EXPECT_EQ(effects_of([&] { move("a1", "school"); }), "");
}

TEST(SitesAtTheUpgrade, NoReleasedScopeSeesMore) {
  Estate estate;
  for (const auto& [agent, region] : {std::pair{"clinic", "north"}, {"pharmacy", "south"}}) {
    estate.connect(agent, "clinic");
    estate.label(agent, region);
  }
  estate.connect("b7", "school");
  estate.watch();
  for (const char* word : {"clinic", "cl*", "region=north"}) {
    EXPECT_TRUE(estate.sees(Estate::released_scope(word), "clinic", "clinic/ward"));
    EXPECT_FALSE(estate.sees(Estate::released_scope(word), "pharmacy", "clinic/till"));
    EXPECT_TRUE(estate.sees(Estate::scope(word), "pharmacy", "clinic/till"));
  }
  EXPECT_TRUE(estate.sees(Estate::released_scope("region=south"), "pharmacy", "clinic/till"));
  EXPECT_FALSE(estate.sees(Estate::released_scope("region=south"), "clinic", "clinic/ward"));
  EXPECT_FALSE(estate.sees(Estate::released_scope("school"), "b7", "school/gym"));
  EXPECT_TRUE(findings_of(estate.survey()).empty());
}

TEST(SiteRecords, KeepTheirFormat) {
  Estate estate;
  estate.watched = {{"serves", R"({"v":1})"},
                    {"serves/a1/campus/b", R"({"v":1,"origin":"upgrade","since_ms":5,"ended":true,"apart":false,)"
                                           R"("report_ms":null,"labels":{"region":"north"}})"}};
  EXPECT_TRUE(estate.sees(Estate::scope("region=north"), "a1", "campus/b/door"));
  estate.move("a2", "mill");
  EXPECT_EQ(estate.watched.at("serves/a2/mill"),
            R"({"v":1,"origin":"command","since_ms":1800000001000,"ended":false,"apart":false,"report_ms":null})");
}

}  // namespace
}  // namespace edgelog::ops
