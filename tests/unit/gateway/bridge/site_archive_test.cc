#include "gateway/bridge/site_archive.h"

#include <fmt/core.h>
#include <gmock/gmock.h>

#include "common/fleet/records.h"

namespace edgelog::gateway {
namespace {

class Archiving : public testing::Test {
 protected:
  // An empty box stands for an agent of 0.6, or one that does not know the time yet.
  SiteArchive::Filing report(const std::string& box, bool is_new = true) {
    const std::string page =
        box.empty() ? "" : fleet::encode(fleet::CoveragePage{box, WallMillis{box == "a" ? 1000 : 900'000}, is_new});
    const fleet::Report sent{.run = run, .input_coverage = page};
    auto filing = archive.file("ams", sent, now);
    if (filing.page) archive.logged(filing.page->key, filing.page->value);
    archive.logged("report/ams", fleet::encode_report_record(fleet::encode(sent), 1000, false));
    return filing;
  }
  bool beat(bool online, std::int64_t since_ms, int backlog = 0) {
    const auto claim = archive.claim(
        "ams",
        fmt::format(
            R"({{"v":1,"online":{0},"since_ms":{1},"seen_ms":500000,"agent_time_ms":500000,"clock_trusted":true,)"
            R"("streams":[{{"topic":"doors","newest":{2},"acknowledged":0,"backlog":{2},"state":"flowing"}}]}})",
            online, since_ms, backlog),
        {run, sending_box});
    if (claim) last_claim = *claim;
    if (claim) archive.logged(claim->key, claim->value);
    return claim.has_value();
  }
  SiteArchive archive;
  std::string run = "r", sending_box;  // An agent up to 0.8 sends none.
  SiteArchive::Record last_claim;
  WallMillis now{1'000'000};
};

TEST_F(Archiving, TheGapOfAReplacedBoxBeginsWhereItWasComplete) {
  EXPECT_FALSE(report("a").gap);
  beat(true, 1000);
  EXPECT_TRUE(beat(false, 600'000, 30));
  EXPECT_FALSE(beat(false, 600'000, 30));
  EXPECT_THAT(report("b").gap.value(), testing::HasSubstr(R"("backlog":30,"first_ts":440000,"last_ts":900000)"));
}

TEST_F(Archiving, WhatWasDeliveredIsStoredWhenAnInputFails) {
  report("a");
  EXPECT_FALSE(beat(true, 1000));
  const fleet::Report failed{.run = run, .problems = {{"input mqtt", "connection refused"}}};
  const std::string record = fleet::encode_report_record(fleet::encode(failed), 510'000, false);
  archive.logged("report/ams", record);
  EXPECT_TRUE(beat(true, 1000));
  EXPECT_FALSE(beat(true, 1000));

  fleet::Completeness reader({});
  reader.take_site_record("report/ams", record);
  reader.take_site_record(last_claim.key, last_claim.value);
  reader.take("ams", R"({"v":1,"online":true})");
  EXPECT_EQ(reader.claims().at("ams").until.value(), 440'000);
}

TEST_F(Archiving, ABoxThatStoppedEmptyLeavesNoGap) {
  report("a");
  beat(false, 500'001);
  EXPECT_FALSE(report("b").gap);
}

TEST_F(Archiving, NeitherAnUpgradeNorItsReversalIsAReplacement) {
  report("");
  beat(false, 600'000, 30);
  for (const char* box : {"a", "", "a"}) EXPECT_FALSE(report(box, false).gap);
}

TEST_F(Archiving, ANewSiteThatLosesItsLinkBeforeItKnowsTheTimeHasReplacedNothing) {
  report("");
  EXPECT_TRUE(beat(false, 600'000, 30));
  EXPECT_FALSE(report("a").gap);
  beat(false, 700'000, 31);
  run = "another";
  EXPECT_TRUE(report("b").gap);
}

TEST_F(Archiving, ABoxThatDoesNotKnowTheTimeAtFirstStillReplacesAnother) {
  report("");
  beat(false, 600'000, 30);
  run = "another";
  report("");
  EXPECT_TRUE(beat(false, 600'000, 2));
  EXPECT_TRUE(report("b").gap);
}

TEST_F(Archiving, ANewSiteThatAlsoRestartsBeforeItKnowsTheTimeHasReplacedNothing) {
  sending_box = "a";
  for (const int backlog : {30, 40}) {
    report("");
    EXPECT_TRUE(beat(false, 600'000, backlog));
    run += "+";
  }
  EXPECT_FALSE(report("a").gap);
  beat(false, 700'000, 41);
  EXPECT_TRUE(report("b").gap);
}

TEST_F(Archiving, AGatewayThatReadsACompactedLogKnowsTheSoleBox) {
  sending_box = "a";
  report("");
  beat(false, 600'000, 30);
  SiteArchive restarted;
  restarted.logged(last_claim.key, last_claim.value);
  const auto files_gap = [&](const std::string& box) {
    const std::string page = fleet::encode(fleet::CoveragePage{box, WallMillis{900'000}, true});
    return restarted.file("ams", {.run = "another", .input_coverage = page}, now).gap.has_value();
  };
  EXPECT_FALSE(files_gap("a"));
  EXPECT_TRUE(files_gap("b"));
}

TEST_F(Archiving, ANewBoxThatStopsBeforeItReportsHidesNoGap) {
  sending_box = "a";
  report("a");
  beat(false, 600'000, 30);
  sending_box = "b";
  beat(false, 500'001);
  EXPECT_THAT(report("b").gap.value(), testing::HasSubstr(R"("backlog":30)"));
  beat(false, 500'001);
  EXPECT_FALSE(report("c").gap);
}

TEST_F(Archiving, ANewBoxThatCrashesBeforeItReportsMakesNoGap) {
  sending_box = "a";
  report("a");
  beat(false, 500'001);
  sending_box = "b";
  beat(false, 600'000, 2);
  EXPECT_FALSE(report("b").gap);
}

class UnreportedBoxes : public Archiving {
 protected:
  void SetUp() override {
    report("a");
    stop("a");
  }
  void stop(const std::string& box) {
    sending_box = box;
    beat(false, 500'001);
  }
  bool die(const std::string& box, int backlog) {
    sending_box = box;
    return beat(false, 600'000, backlog);
  }
};

TEST_F(UnreportedBoxes, OneThatDiesIsAGapOnceAnotherReports) {
  EXPECT_TRUE(die("b", 30));
  EXPECT_FALSE(die("b", 30));
  stop("c");
  EXPECT_THAT(report("c").gap.value(), testing::HasSubstr(R"("backlog":30,)"));
}

TEST_F(UnreportedBoxes, OneThatDiesEmptyIsNoGap) {
  die("b", 0);
  EXPECT_FALSE(report("c").gap);
}

TEST_F(UnreportedBoxes, OneThatReturnsAndDrainsIsNoGap) {
  die("b", 30);
  stop("b");
  EXPECT_FALSE(report("c").gap);
}

TEST_F(UnreportedBoxes, OneThatReportsAfterAllIsCountedOnlyByItsOwnClaim) {
  die("b", 30);
  EXPECT_FALSE(report("b").gap);
  EXPECT_FALSE(report("c").gap);
}

TEST_F(UnreportedBoxes, TheBacklogsOfAllButTheReportingOneAddUp) {
  die("b", 30);
  die("c", 4);
  die("d", 500);
  EXPECT_THAT(report("d").gap.value(), testing::HasSubstr(R"("backlog":34,)"));
}

TEST_F(Archiving, ABoxThatDiedWithNothingKnownToWaitIsNoLoss) {
  sending_box = "a";
  report("a");
  beat(false, 600'000, 30);
  report("a");  // It has come back, so that backlog is old news.
  EXPECT_FALSE(report("b").gap);
}

TEST_F(Archiving, TwinsMakeOneGap) {
  report("a");
  beat(false, 600'000, 30);
  EXPECT_TRUE(report("b").gap);
  for (const char* box : {"a", "b", "a"}) EXPECT_FALSE(report(box).gap);
}

TEST_F(Archiving, AnAgentCannotFillTheTopic) {
  for (std::size_t i = 0; i < 100; ++i)
    EXPECT_EQ(report(std::to_string(i)).page.has_value(), i < SiteArchive::pages_at_once);
  now = now + seconds(7 * 86'400LL);
  EXPECT_FALSE(report("../rot/a").page);
  EXPECT_TRUE(report("x").page);
  EXPECT_FALSE(report("y").page);
}

}  // namespace
}  // namespace edgelog::gateway
