#include <gtest/gtest.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

class LateSite : public testing::Test, protected Watchtower {
 protected:
  LateSite() { listeners.push_back({{"north", {{"region", {"north"}}}}}); }

  void find_at(const std::string& site, std::int64_t time_ms = 3 * wait_ms) {
    std::erase_if(findings, [](const Finding& finding) { return finding.subject == "box"; });
    findings.push_back({"dead_letters", "box", "", unknown, "", site});
    pass(time_ms);
  }
  const std::vector<Message>& told_north() const { return listeners[1].messages; }
};

TEST_F(LateSite, IsToldOnceAndTheHistoryHasOneFault) {
  find_at("");
  const std::int64_t since_ms = last().news.opened.at(0).since_ms;
  for (int i = 0; i < 2; ++i) {
    restart();
    find_at("ams");
  }
  ASSERT_EQ(told_north().size(), 1U);
  EXPECT_EQ(told_north()[0].news.opened.at(0).since_ms, since_ms);
  findings.clear();
  pass(3 * wait_ms);
  EXPECT_EQ(told_north().back().news.resolved.size(), 1U);
  std::erase_if(records, [](const auto& record) { return record.first.starts_with("sent/"); });
  EXPECT_EQ(records.size(), 1U);
}

TEST_F(LateSite, ReplacesAnAssumedSiteButNoRecordedOne) {
  sites.try_emplace("box");
  find_at("box");
  find_at("");
  find_at("ams");
  EXPECT_EQ(titles().size(), 1U);
  sites.erase("box");
  find_at("ams");
  EXPECT_EQ(told_north().size(), 1U);
}

TEST_F(LateSite, WaitsForTheEndOfAMute) {
  find_at("");
  mute("ams", 4 * wait_ms, false);
  find_at("ams");
  EXPECT_TRUE(told_north().empty());
  find_at("ams");
  EXPECT_EQ(told_north().size(), 1U);
}

TEST_F(LateSite, IsNotTakenWithoutTheRegister) {
  find_at("box");
  for (const char* kind : {"register_lost", "unreadable"}) {
    findings = {{kind, ""}};
    find_at("ams");
  }
  EXPECT_TRUE(told_north().empty());
}

TEST_F(LateSite, DoesNotReopenAFaultThatHasEndedMeanwhile) {
  find_at("");
  mute("ams", 10 * wait_ms, false);
  find_at("ams");
  findings.clear();
  pass(10 * wait_ms);
  EXPECT_TRUE(told_north().empty());
  EXPECT_EQ(last().news.resolved.size(), 1U);
}

}  // namespace
}  // namespace edgelog::ops::watch
