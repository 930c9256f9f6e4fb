#include "cli/fleet/upgrade_rules.h"

#include <gtest/gtest.h>

#include <limits>

#include "ops/model/health.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops::cli {
namespace {

using fleet::UpgradeState;

class UpgradeRules : public ::testing::Test {
 protected:
  UpgradeRules() {
    site.record.emplace().report.upgrade = {"amd64", "key", "", false, {"0.9.0", 5}, "old files"};
    status().falls_back = true;
  }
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

TEST_F(UpgradeRules, AWithdrawalSaysWhereItMayComeTooLate) {
  EXPECT_FALSE(withdrawal_outcome(site));
  order();
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  report(UpgradeState::reverted);
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  report(UpgradeState::applied);
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  report(UpgradeState::waiting);
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  site.record->report.upgrade.percent = 100;
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  report(UpgradeState::trial);
  EXPECT_EQ(withdrawal_outcome(site)->state, "withdrawn");
  site.upgrade.reset();
  EXPECT_FALSE(withdrawal_outcome(site));
  EXPECT_EQ(upgrade_outcome(site, wanted)->state, "called off");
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

TEST_F(UpgradeRules, SilenceCountsAgainstOneReleaseAndBlocksNoOther) {
  site.silent_with = "new files";
  EXPECT_TRUE(has_failed_with(site, wanted, false));
  EXPECT_FALSE(has_failed_with(site, wanted, true));
  site.silent_with = "bad files";
  report(UpgradeState::trial);
  EXPECT_FALSE(has_failed_with(site, wanted, false));
  status().version = "0.9.9";
  EXPECT_EQ(settled(), "ordered");
}

TEST_F(UpgradeRules, OnlyASiteThatReportsItsLackOfRoomStandsAside) {
  order();
  EXPECT_FALSE(overdue_upgrade(site, false).stands_aside);
  report(UpgradeState::waiting);
  EXPECT_FALSE(upgrade_outcome(site, wanted));
  status().reason = "it needs 60 MiB of free space in /data";
  EXPECT_TRUE(upgrade_outcome(site, wanted)->stands_aside);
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

// What lists and alerts make of the records of edgelog.sites.
class UpgradeShown : public UpgradeRules {
 protected:
  UpgradeShown() {
    site.record->report.run = "run";
    write_order(7);
  }
  void write(const std::string& key, const std::string& value) {
    healths.add({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
  }
  void write_order(std::int64_t serial) {
    fleet::Release named = wanted;
    named.sha256 = std::string(64, 'a');
    signed_order = "signature\n" +
                   fleet::encode(fleet::UpgradeOrder{
                       "a1", serial, "operator", seconds(1), "signature\n" + fleet::encode(named), {named.sha256, 1}});
    write("upgrade/a1", signed_order);
  }
  void answer(UpgradeState state, const char* reason) {
    report(state);
    status().received = fleet::short_hash(signed_order);
    status().reason = reason;
  }
  Agent agent() {
    write("report/a1", fleet::encode_report_record(fleet::encode(site.record->report), 0, false));
    std::vector<Agent> agents{Agent{"a1", std::make_shared<const Report>()}};
    healths.attach(agents);
    return agents.front();
  }

  Healths healths;
  std::string signed_order;
};

TEST_F(UpgradeShown, AFailureIsAnAlertUntilTheSiteHasThatVersion) {
  answer(UpgradeState::reverted, "it crashed");
  EXPECT_EQ(agent().health->report, site.record->report);
  EXPECT_EQ(failed_upgrade(agent()), "upgrade to 0.10.0 reverted: it crashed");
  status().running.number = "0.10.0";
  EXPECT_EQ(failed_upgrade(agent()), "");
}

TEST_F(UpgradeShown, ALackOfRoomAndAConsentThatDoesNotCountAreAlerts) {
  answer(UpgradeState::waiting, "it needs 60 MiB");
  EXPECT_EQ(failed_upgrade(agent()), "upgrade to 0.10.0 waiting: it needs 60 MiB");
  status() = {"amd64", "", "others than root can write /etc/edgelog"};
  EXPECT_TRUE(failed_upgrade(agent()).ends_with(status().obstacle));
}

TEST_F(UpgradeShown, AWithdrawnOrderIsNoAlertWhateverTheSiteSaysOfIt) {
  write("upgrade/a1", "");
  for (const UpgradeState state : {UpgradeState::downloading, UpgradeState::waiting, UpgradeState::refused}) {
    answer(state, "why");
    EXPECT_EQ(failed_upgrade(agent()), "");
    EXPECT_EQ(upgrade_text(agent()), "upgrade to 0.10.0 was withdrawn");
  }
  write_order(8);
  EXPECT_EQ(failed_upgrade(agent()), "");
  EXPECT_EQ(upgrade_text(agent()), "upgrade to 0.10.0 is queued");
}

TEST_F(UpgradeShown, AnIgnoredOrderIsJudgedByItsOwnVersion) {
  answer(UpgradeState::refused, "the CA has not signed it");
  status().version = status().running.number;
  EXPECT_EQ(failed_upgrade(agent()), "upgrade to 0.10.0 refused: the CA has not signed it");
  status().version = "";
  status().running.number = "0.10.0";
  EXPECT_EQ(failed_upgrade(agent()), "");
}

}  // namespace
}  // namespace edgelog::ops::cli
