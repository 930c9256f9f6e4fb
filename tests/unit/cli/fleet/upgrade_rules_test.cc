#include "cli/fleet/upgrade_rules.h"

#include <gtest/gtest.h>

#include <limits>

#include "cli/model/upgrades.h"

namespace edgelog::cli {
namespace {

using fleet::UpgradeState;

class UpgradeRules : public ::testing::Test {
 protected:
  UpgradeRules() { site.record.emplace().report.upgrade = {"amd64", "key", "", false, {"0.9.0", 5}, "old files"}; }
  fleet::UpgradeStatus& status() { return site.record->report.upgrade; }
  std::string settled() const {
    const auto outcome = settled_without_order(site, &wanted);
    return outcome ? outcome->state + ": " + outcome->reason : "ordered";
  }
  void order() { site.upgrade = SentUpgrade{7, "hash", "release", "new files", "download"}; }
  void report(UpgradeState state) {
    status().received = "hash";
    status().version = "0.10.0";
    status().state = state;
  }

  const fleet::Release wanted{{"0.10.0", 1}, "amd64", "new files", 100, "key"};
  KnownSite site;
};

TEST_F(UpgradeRules, EachObstacleIsNamed) {
  EXPECT_EQ(settled(), "ordered");
  EXPECT_EQ(settled_without_order(site, nullptr)->reason, "no archive is for its processor, amd64");
  status().key = "other";
  EXPECT_EQ(settled(), "skipped: it trusts the key other, but the archive is signed with key");
  status().key = "";
  EXPECT_TRUE(settled().starts_with("skipped: it has not consented"));
  status().running = {"0.10.0", 2};
  EXPECT_TRUE(settled().starts_with("skipped: it runs a later build"));
  status().base = "new files";
  EXPECT_EQ(settled(), "unchanged: ");
  status() = {};
  EXPECT_TRUE(settled().starts_with("skipped: its agent is of 0.5 or earlier"));
}

TEST_F(UpgradeRules, OneOfTwoMachinesWithOneNameDoesNotMakeItUpgraded) {
  status().base = "new files";
  site.record->twin = true;
  EXPECT_TRUE(settled().starts_with("skipped: two machines"));
}

TEST_F(UpgradeRules, APackageWithTheSameNumberIsNotTakenForTheSameBuild) {
  status().base = "";
  status().running = wanted.version;
  EXPECT_EQ(settled(), "unchanged: ");
  status().running.built = std::numeric_limits<std::int64_t>::max();
  EXPECT_TRUE(settled().starts_with("unchanged: it has another build"));
}

TEST_F(UpgradeRules, OnlyACommandForItsProcessorCallsAnOrderOff) {
  EXPECT_FALSE(is_called_off(site, &wanted));
  order();
  EXPECT_FALSE(is_called_off(site, &wanted));
  site.upgrade->files = "other files";
  EXPECT_TRUE(is_called_off(site, &wanted));
  EXPECT_FALSE(is_called_off(site, nullptr));
  status().base = "new files";
  EXPECT_TRUE(is_called_off(site, &wanted));
}

TEST_F(UpgradeRules, TheFailureOfAnEarlierOrderDoesNotEndThisOne) {
  report(UpgradeState::reverted);
  order();
  EXPECT_EQ(upgrade_outcome(site, wanted)->state, "reverted");
  EXPECT_FALSE(has_open_upgrade(site));
  site.upgrade->hash = "next";
  EXPECT_FALSE(upgrade_outcome(site, wanted));
  EXPECT_TRUE(has_open_upgrade(site));
}

TEST_F(UpgradeRules, OnlyASiteThatRunsTheReleaseHasAppliedIt) {
  order();
  report(UpgradeState::applied);
  EXPECT_FALSE(upgrade_outcome(site, wanted));
  status().base = "new files";
  EXPECT_EQ(upgrade_outcome(site, wanted)->state, "applied");
}

TEST_F(UpgradeRules, ASlowSiteHasNotFailedButOneThatVanishesHas) {
  order();
  EXPECT_EQ(overdue_upgrade(site, true).state, "silent");
  report(UpgradeState::downloading);
  EXPECT_EQ(overdue_upgrade(site, true).state, "under way");
  for (const UpgradeState state : {UpgradeState::downloading, UpgradeState::waiting, UpgradeState::trial}) {
    report(state);
    EXPECT_EQ(overdue_upgrade(site, false).state, "silent");
  }
}

TEST_F(UpgradeRules, ADownloadIsKeptWhileItIsOrderedOrABaseOrNew) {
  const WallMillis now{1'000'000'000};
  order();
  std::map<std::string, fleet::StoredDownload> downloads;
  const auto add = [&](const std::string& name, const char* base, const char* files, std::int64_t stored_ms = 0) {
    downloads[name] = {{name, 1, base}, files, 1, 0, stored_ms};
  };
  add("download", "old files", "new files");
  add("whole new", "", "new files");
  add("whole old", "", "old files");
  add("just stored", "", "other files", now.value() - 1000);
  add("former difference", "oldest files", "old files");
  add("whole oldest", "", "oldest files");
  EXPECT_EQ(unused_downloads(downloads, {{"a1", site}}, now),
            (std::vector{downloads.at("former difference"), downloads.at("whole oldest")}));
}

TEST_F(UpgradeRules, AFailureIsShownUntilTheSiteHasThatVersion) {
  report(UpgradeState::reverted);
  status().reason = "it crashed";
  site.record->report.run = "run";
  EXPECT_EQ(fleet::decode_report(fleet::encode(site.record->report)), site.record->report);
  Agent agent;
  agent.health = std::make_shared<const fleet::ReportRecord>(*site.record);
  EXPECT_EQ(failed_upgrade(agent), "upgrade to 0.10.0 reverted: it crashed");
  status().running.number = "0.10.0";
  agent.health = std::make_shared<const fleet::ReportRecord>(*site.record);
  EXPECT_EQ(failed_upgrade(agent), "");
}

}  // namespace
}  // namespace edgelog::cli
