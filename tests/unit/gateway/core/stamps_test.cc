#include "gateway/core/stamps.h"

#include <gtest/gtest.h>

namespace edgelog::gateway {
namespace {

class StampsTest : public ::testing::Test {
 protected:
  StampsTest() { stamps.own(now, Shards().set()); }
  void hear(const std::string& run, const std::string& report, std::optional<std::string> order = {}) {
    stamps.heard(now, "a1", uplink::Stamp{run, report, std::move(order)});
  }
  void log_report(const std::string& run, const std::string& hash, bool twin = false) {
    stamps.logged(now, "a1", LoggedReport{run, hash, twin});
  }
  // How many requests and orders go out in that time, all of which get lost.
  std::pair<int, int> pass(Duration time) {
    std::pair<int, int> count;
    for (const Instant end = now + time; now < end; now = now + seconds(1)) {
      stamps.tick(now);
      for (; !stamps.to_ask().empty(); ++count.first) stamps.asked(now, *stamps.to_ask().begin());
      for (; !stamps.to_send().empty(); ++count.second) stamps.sent(now, stamps.to_send().begin()->first);
    }
    return count;
  }

  Instant now = Instant{} + seconds(1000);
  Stamps stamps;
};

TEST_F(StampsTest, ASiteThatAgreesWithTheLogIsAskedNothing) {
  hear("r", "h", "o");
  EXPECT_EQ(pass(seconds(60)), std::pair(0, 0)) << "the log has not been read yet";
  log_report("r", "h");
  stamps.logged(now, "a1", LoggedOrder{"o", Offset{4}});
  stamps.caught_up(now);
  stamps.heard(now, "a1", std::nullopt);
  EXPECT_EQ(pass(seconds(86'400)), std::pair(0, 0));
  EXPECT_EQ(stamps.deadline(), never);
  EXPECT_FALSE(stamps.takes_report(now, "a1"));
}

TEST_F(StampsTest, LostMessagesAreRepeatedMoreAndMoreRarelyUntilBothSidesAgree) {
  stamps.caught_up(now);
  stamps.logged(now, "a1", LoggedOrder{"o", Offset{4}});
  hear("r", "h", "");
  EXPECT_EQ(pass(seconds(60)), std::pair(3, 3));
  EXPECT_EQ(pass(seconds(3600)), std::pair(6, 6));
  EXPECT_TRUE(stamps.takes_report(now, "a1"));
  EXPECT_FALSE(stamps.takes_report(now, "a1")) << "one for each request";
  EXPECT_EQ(pass(seconds(1300)).first, 1) << "the write has failed";
  log_report("r", "h");
  hear("r", "h", "o");
  EXPECT_EQ(pass(seconds(3600)), std::pair(0, 0));
}

TEST_F(StampsTest, AnUpgradeGoesToASiteThatHasConsentedUntilItsReportNamesIt) {
  stamps.caught_up(now);
  hear("r", "h");
  log_report("r", "h");
  stamps.logged_upgrade(now, "a1", LoggedOrder{"u", Offset{5}});
  EXPECT_EQ(pass(seconds(60)).second, 0);
  stamps.logged(now, "a1", LoggedReport{"r", "h", false, ""});
  EXPECT_EQ(pass(seconds(60)).second, 3);
  stamps.logged(now, "a1", LoggedReport{"r", "h", false, "u"});
  EXPECT_EQ(pass(seconds(3600)).second, 0);
}

TEST_F(StampsTest, AnOrderGoesOnlyToAManagedSiteThatIsOnlineAndOurs) {
  stamps.caught_up(now);
  stamps.logged(now, "a1", LoggedOrder{"o", Offset{4}});
  hear("r", "");
  EXPECT_EQ(pass(seconds(5)).second, 0);
  hear("r", "", "");
  stamps.offline(now, "a1");
  EXPECT_EQ(pass(seconds(5)).second, 0);
  stamps.own(now, {});
  hear("r", "", "");
  EXPECT_EQ(pass(seconds(5)).second, 0);
  stamps.own(now, Shards().set());
  EXPECT_EQ(pass(seconds(5)).second, 1);
  stamps.logged(now, "a1", std::optional<LoggedOrder>{});
  EXPECT_EQ(pass(seconds(60)).second, 0);
}

TEST_F(StampsTest, ASiteWhoseStampWentToAnotherGatewayIsAskedForIt) {
  log_report("r", "h");
  stamps.caught_up(now);
  stamps.heard(now, "a1", std::nullopt);
  EXPECT_EQ(pass(seconds(1)).first, 1);
  hear("r", "h");
  EXPECT_FALSE(stamps.takes_report(now, "a1"));
}

TEST_F(StampsTest, ARestartLoopIsNoTwin) {
  stamps.caught_up(now);
  for (int run = 0; run < 100; ++run) {
    hear(std::to_string(run), "h");
    if (run > 0) log_report(std::to_string(run - 1), "h");  // the log lags behind
    EXPECT_FALSE(stamps.is_twin(now, "a1"));
  }
}

TEST_F(StampsTest, TwinsGetNoOrderUntilOneHasBeenAloneForFiveMinutes) {
  stamps.caught_up(now);
  for (const char* run : {"a", "b", "a", "b", "a"}) hear(run, run, "");
  EXPECT_TRUE(stamps.is_twin(now, "a1"));
  log_report("b", "b", true);
  stamps.logged(now, "a1", LoggedOrder{"o", Offset{4}});
  EXPECT_EQ(pass(seconds(299)), std::pair(0, 0));
  EXPECT_EQ(pass(seconds(2)), std::pair(1, 1));
  EXPECT_FALSE(stamps.is_twin(now, "a1"));
}

TEST_F(StampsTest, TwinsAtTwoServersShowInTheLog) {
  stamps.caught_up(now);
  hear("a", "a");
  for (const char* run : {"a", "b", "a", "b", "a"}) log_report(run, run);
  EXPECT_TRUE(stamps.is_twin(now, "a1"));
}

}  // namespace
}  // namespace edgelog::gateway
