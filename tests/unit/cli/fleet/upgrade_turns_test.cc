#include "cli/fleet/upgrade_turns.h"

#include <gmock/gmock.h>

namespace edgelog::ops::cli {
namespace {

using fleet::UpgradeState;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// The sites a, b and c, which are online and run an older version.
class UpgradeTurnsOfThree : public ::testing::Test {
 protected:
  UpgradeTurnsOfThree() {
    for (const char* name : {"a", "b", "c"}) add(name);
  }
  void add(const std::string& name) {
    sites[name].record.emplace().report.upgrade = {"amd64", "key", "", false, {"0.9.0", 5}, "old files"};
    status(name).falls_back = true;
  }
  fleet::UpgradeStatus& status(const std::string& name) { return sites.at(name).record->report.upgrade; }
  void order(const std::string& name, UpgradeState state, const char* files = "new files") {
    sites.at(name).upgrade = SentUpgrade{7, "hash", "release", files, "download"};
    status(name).received = "hash";
    status(name).version = "0.10.0";
    status(name).state = state;
  }
  void withdraw(const std::string& name) { sites.at(name).upgrade.reset(); }
  UpgradeTurns turns(bool skip_failed = false) const {
    std::vector<UpgradeCandidate> candidates;
    candidates.reserve(sites.size());
    for (const auto& [name, site] : sites) candidates.push_back({name, &site, &wanted, !offline.contains(name)});
    return upgrade_turns(candidates, skip_failed);
  }

  const fleet::Release wanted{{"0.10.0", 1}, "amd64", "new files", 100, "key"};
  std::map<std::string, KnownSite> sites;
  std::set<std::string> offline;
};

TEST_F(UpgradeTurnsOfThree, AFailedSiteComesFirstThenAnInterruptedWaveAndMeteredSitesLast) {
  status("a").metered = true;
  EXPECT_THAT(turns().agents, ElementsAre("b", "c", "a"));
  order("a", UpgradeState::downloading);
  order("c", UpgradeState::reverted);
  EXPECT_THAT(turns().agents, ElementsAre("c", "a", "b"));
  EXPECT_THAT(turns().retries, ElementsAre("c"));
  EXPECT_THAT(turns(true).agents, ElementsAre("a", "b"));
  EXPECT_EQ(turns(true).settled.at("c").state, "skipped");
}

TEST_F(UpgradeTurnsOfThree, ASiteThatCannotGoBackIsSkippedAndOneWithoutRoomComesLast) {
  order("a", UpgradeState::waiting);
  status("a").reason = "it needs 60 MiB";
  status("b").falls_back = false;
  EXPECT_THAT(turns().agents, ElementsAre("c", "a"));
  EXPECT_THAT(turns().settled.at("b").reason, HasSubstr("install by hand"));
}

TEST_F(UpgradeTurnsOfThree, NeitherAWithdrawnDownloadNorAnotherBuildCountsAsAFailure) {
  order("b", UpgradeState::reverted, "files of another build");
  order("c", UpgradeState::refused);
  EXPECT_THAT(turns().retries, ElementsAre("c"));
  withdraw("c");
  EXPECT_THAT(turns().retries, IsEmpty());
  status("c").state = UpgradeState::reverted;
  EXPECT_THAT(turns().retries, ElementsAre("c"));
}

TEST_F(UpgradeTurnsOfThree, AVersionThatHasSilencedItsFirstSiteGoesToNoSecond) {
  order("b", UpgradeState::downloading);
  offline = {"a"};
  for (const UpgradeState state : {UpgradeState::downloading, UpgradeState::trial, UpgradeState::reverted}) {
    order("a", state);
    withdraw("a");
    EXPECT_THAT(turns().agents, IsEmpty());
    EXPECT_THAT(turns().stop, HasSubstr("--skip-failed"));
    EXPECT_EQ(turns().settled.at("c").state, "not sent");
    EXPECT_THAT(turns().called_off, ElementsAre("b"));
    EXPECT_THAT(turns(true).agents, ElementsAre("b", "c"));
  }
}

TEST_F(UpgradeTurnsOfThree, AnOfflineSiteWithAnOpenOrderOrOneFailureAmongManyStopsNothing) {
  offline = {"a"};
  order("a", UpgradeState::downloading);
  EXPECT_THAT(turns().agents, ElementsAre("a", "b", "c"));
  order("a", UpgradeState::reverted);
  for (int number = 0; number < 19; ++number) {
    EXPECT_THAT(turns().agents, IsEmpty());
    add(std::to_string(number));
    status(std::to_string(number)).base = "new files";
  }
  EXPECT_THAT(turns().agents, ElementsAre("b", "c"));
  EXPECT_EQ(turns().stop, "");
  EXPECT_THAT(turns().failed_offline, ElementsAre(testing::Pair(testing::_, 1U)));
  EXPECT_THAT(turns(true).failed_offline, IsEmpty());
}

TEST_F(UpgradeTurnsOfThree, OnlyACommandForItsProcessorCallsAnOrderOff) {
  order("a", UpgradeState::downloading);
  order("b", UpgradeState::downloading, "other files");
  order("c", UpgradeState::downloading);
  status("c").key = "";
  EXPECT_THAT(turns().called_off, ElementsAre("b", "c"));
  EXPECT_THAT(upgrade_turns({{"b", &sites.at("b"), nullptr, true}}, false).called_off, IsEmpty());
}

}  // namespace
}  // namespace edgelog::ops::cli
