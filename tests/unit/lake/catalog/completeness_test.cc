#include "common/fleet/completeness.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "common/fleet/records.h"
#include "lake/catalog/currency.h"

namespace edgelog::catalog {
namespace {

constexpr std::int64_t minute_ms = 60'000, start_ms = 1'700'000'000'000;

// Times are minutes after the start.
struct Heartbeat {
  std::int64_t at = 10, taken = 0, acknowledged = 0, gaps = 0, delay = 0, ahead_ms = 0;
  std::string site = "ams", state = "flowing", more = "";
  bool online = true, trusted = true;

  std::string json() const {
    return fmt::format(
        R"({{"v":1,"online":{},"since_ms":{},"seen_ms":{},"agent_time_ms":{},"clock_trusted":{},{}{}"streams":[)"
        R"({{"topic":"doors","newest":{},"acknowledged":{},"state":"{}"}},)"
        R"({{"topic":"other","newest":9,"acknowledged":0,"state":"refused"}},)"
        R"({{"topic":"edgelog.gaps","newest":{},"acknowledged":0,"state":"flowing"}}]}})",
        online, start_ms, start_ms + (at + delay) * minute_ms, start_ms + at * minute_ms + ahead_ms, trusted,
        site.empty() ? "" : fmt::format(R"("site":"{}",)", site), more, taken, acknowledged, state, gaps);
  }
};

class Sites : public testing::Test {
 protected:
  // Returns the minute until which the first site is complete, or -1.
  std::int64_t after(const Heartbeat& heartbeat, std::string_view agent = "a") {
    sites.take(agent, heartbeat.json());
    const WallMillis until = fleet::site_rows(sites.claims()).front().until;
    return until.value() == 0 ? -1 : (until.value() - start_ms) / minute_ms;
  }
  fleet::Completeness sites{{"doors"}};
};

TEST_F(Sites, ASiteThatAlwaysHasABacklogAdvancesOneHeartbeatBehind) {
  EXPECT_EQ(after({.at = 10, .taken = 5, .acknowledged = 2}), -1);
  EXPECT_EQ(after({.at = 20, .taken = 8, .acknowledged = 4}), -1);
  EXPECT_EQ(after({.at = 30, .taken = 9, .acknowledged = 5}), 9);
  EXPECT_EQ(after({.at = 40, .taken = 12, .acknowledged = 9}), 29);
  EXPECT_EQ(after({.at = 50, .taken = 12, .acknowledged = 12}), 49);
}

TEST_F(Sites, ABoxWithoutNtpAdvancesIfItsAgentCorrectsTimes) {
  EXPECT_EQ(after({.at = 30, .ahead_ms = -180 * minute_ms, .more = R"("software":"0.6.0",)", .trusted = false}), -1);
  EXPECT_EQ(after({.at = 30, .ahead_ms = -180 * minute_ms, .more = R"("software":"0.7.0",)", .trusted = false}), 19);
}

TEST_F(Sites, NothingAdvancesWhileTheHeartbeatIsInDoubt) {
  EXPECT_EQ(after({.at = 0}), -1);
  EXPECT_EQ(after({.at = 10}), 9);
  for (const Heartbeat& doubtful : {Heartbeat{.at = 20, .gaps = 1},
                                    {.at = 30, .state = "full"},
                                    {.at = 40, .state = "looking"},
                                    {.at = 50, .more = R"("twin":true,)"},
                                    {.at = 60, .trusted = false}})
    EXPECT_EQ(after(doubtful), 9) << doubtful.at;
  sites.take("a", R"({"v":1,"online":true,"seen_ms":1e99})");
  sites.take("a", "no JSON");
  EXPECT_EQ(sites.claims().at("a").until.value(), start_ms + 9 * minute_ms);
}

TEST_F(Sites, ASiteWaitsUntilAMinuteAfterItsInputWorksAgain) {
  const auto report = [&](std::int64_t minute, std::vector<fleet::Remark> problems) {
    const std::string json =
        fleet::encode(fleet::Report{.version = "0.4.0", .site = "ams", .run = "1", .problems = std::move(problems)});
    sites.take_report("a", fleet::encode_report_record(json, start_ms + minute * minute_ms, false));
  };
  report(0, {});
  EXPECT_EQ(after({.at = 10}), 9);
  report(11, {{"input site", "connection refused"}});
  EXPECT_EQ(after({.at = 20}), 9);
  report(30, {});
  EXPECT_EQ(after({.at = 30}), 9);
  report(40, {{"certificate", "it ends soon"}});
  EXPECT_EQ(after({.at = 40}), 39);
}

TEST_F(Sites, TheCountsOfAnotherDiskProveNothingAboutTheFirst) {
  EXPECT_EQ(after({.at = 10, .taken = 100, .acknowledged = 50}), -1);
  EXPECT_EQ(after({.at = 20, .taken = 99, .acknowledged = 0}), -1);
  EXPECT_EQ(after({.at = 30, .taken = 200, .acknowledged = 100}), 19);
}

TEST_F(Sites, ASiteIsAsFarAsItsSlowestAgentAndAnyWithoutASite) {
  EXPECT_EQ(after({.at = 50}, "m"), 49);
  EXPECT_EQ(after({.at = 10, .site = "rtm"}, "n"), 49);
  EXPECT_EQ(after({.at = 40}, "o"), 39);
  EXPECT_EQ(after({.at = 30, .site = ""}, "p"), 29);
  EXPECT_EQ(fleet::site_rows(sites.claims()).front().slowest_agent, "p");
  sites.take("p", std::nullopt);
  EXPECT_EQ(after({.at = 60}, "m"), 39);
}

// An agent takes and delivers events at random, its clock wanders, and heartbeats are delayed, lost and repeated.
TEST(Completeness, NeverPassesAnEventThatIsNotDelivered) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Prng random(seed);
    const auto below = [&](std::int64_t limit) {
      return static_cast<std::int64_t>(random.next() % static_cast<std::uint64_t>(limit));
    };
    fleet::Completeness sites({"doors"});
    std::vector<std::int64_t> taken_at;
    std::vector<Heartbeat> sent;
    Heartbeat beat;
    for (beat.at = 2; beat.at < 200; ++beat.at) {
      taken_at.insert(taken_at.end(), static_cast<std::size_t>(below(3)), beat.at);
      beat.taken = std::ssize(taken_at);
      if (below(4) == 0) beat.acknowledged += below(beat.taken - beat.acknowledged + 1);
      beat.ahead_ms = below(2 * minute_ms - 1) - minute_ms + 1;
      sent.push_back(beat);
      Heartbeat arriving =
          sent[sent.size() - 1 - static_cast<std::size_t>(below(std::min<std::int64_t>(std::ssize(sent), 8)))];
      arriving.delay = beat.at - arriving.at;
      sites.take("a", arriving.json());
      const std::int64_t owed_since =
          beat.acknowledged < beat.taken ? taken_at[static_cast<std::size_t>(beat.acknowledged)] : beat.at;
      ASSERT_LE(sites.claims().at("a").until.value(), start_ms + owed_since * minute_ms) << "seed " << seed;
    }
    EXPECT_GT(sites.claims().at("a").until.value(), start_ms + 100 * minute_ms) << "seed " << seed;
  }
}

TEST(Currency, ATableIsCurrentOnlyUpToEndsThatItHasReachedInEveryPartition) {
  Currency table;
  table.note({1}, {}, {{0, 5}, {1, 5}});
  table.note({2}, {{0, 9}}, {{0, 9}, {1, 7}});
  EXPECT_EQ(table.reached().number, 0);
  table.note({3}, {{0, 9}, {1, 6}}, {{0, 9}, {1, 7}});
  EXPECT_EQ(table.reached().number, 1);
  table.note({4}, {{0, 9}, {1, 7}}, {{0, 2}, {1, 7}});  // The log went back.
  EXPECT_EQ(table.reached().number, 1);
  table.note({5}, {{0, 2}, {1, 7}}, {{0, 2}, {1, 7}});
  EXPECT_EQ(table.reached().number, 5);
}

}  // namespace
}  // namespace edgelog::catalog
