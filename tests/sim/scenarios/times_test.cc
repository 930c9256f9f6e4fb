// Events have their true times or a mark, whatever the site's clock and the server's do.
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

constexpr std::int64_t three_hours_ms = 3 * 3'600'000, a_year_ms = 365 * 86'400'000LL;

class Times : public ::testing::Test, public Bench {
 protected:
  void boot(std::int64_t id, std::int64_t clock_ahead_ms) {
    crash();
    config.boot = id;
    wall_offset = WallMillis{clock_ahead_ms};
    open(++runs);
  }
  void door() {
    pass(seconds(7));
    true_times.push_back(cloud_time());
    take("doors");
  }
  void gateway_says(std::int64_t ahead_ms) {
    uplink::Answers answers;
    answers.gateway_time = WallMillis{cloud_time().value() + ahead_ms};
    step(answers);
  }
  // Connects, and acknowledges all that comes.
  std::vector<Record> deliver() {
    batches.clear();
    step(agent::Connected{});
    list(end, LeaderEpoch{1}, seconds(90 * 86'400));
    std::vector<Record> records;
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const agent::PublishBatch batch = batches[i];
      for (const Record& record : content(batch)->records) records.push_back(record);
      answer(batch, 0, std::exchange(end, end + batch.batch.count()));
    }
    step(agent::Disconnected{});
    return records;
  }
  void expect_true(const std::vector<Record>& records, std::int64_t within_ms = 0) {
    ASSERT_FALSE(records.empty());
    EXPECT_EQ(records.back().index.value() + 1, std::ssize(true_times));
    for (const Record& record : records) {
      const WallMillis right = true_times.at(static_cast<std::size_t>(record.index.value()));
      EXPECT_LE(std::abs(record.timestamp.value() - right.value()), within_ms) << record.index.value();
      EXPECT_FALSE(record.uncertain);
    }
  }
  std::int64_t error_ms() const { return core->best_time(moment()).value() - cloud_time().value(); }

  std::vector<WallMillis> true_times;
  std::uint64_t runs = 0;
  Offset end{0};
};

TEST_F(Times, EventsAfterAPowerCutAreCorrectedSealedOrNot) {
  boot(1, 0);
  door();
  expect_true(deliver());
  pass_down(seconds(600));
  boot(2, -three_hours_ms);
  for (int n = 0; n < 30; ++n) door();
  expect_true(deliver());
}

TEST_F(Times, ALaterRunOfTheSameBootCorrectsThemToo) {
  boot(1, -three_hours_ms);
  door();
  boot(1, -three_hours_ms);
  door();
  expect_true(deliver());
}

TEST_F(Times, ACorrectionOutlastsAPowerCutAndAppliesOnce) {
  boot(1, -three_hours_ms);
  for (int n = 0; n < 30; ++n) door();
  connect();
  ASSERT_EQ(batches.size(), 1U);
  const std::uint32_t published = content(batches[0])->crc;
  boot(2, -2 * three_hours_ms);
  connect();
  EXPECT_EQ(content(batches.at(0))->crc, published);
  expect_true(deliver());
}

TEST_F(Times, ABootThatNeverLearntTheTimeIsMarkedAndKeepsItsDistances) {
  boot(1, -three_hours_ms);
  door();
  wall_offset = WallMillis{-2 * three_hours_ms};
  door();
  boot(2, -three_hours_ms);
  door();
  const auto records = deliver();
  ASSERT_EQ(records.size(), 3U);
  EXPECT_TRUE(records[0].uncertain && records[1].uncertain);
  EXPECT_EQ(records[1].timestamp - records[0].timestamp, seconds(7));
  expect_true({records[2]});
}

TEST_F(Times, NtpDatesEventsWithoutAServer) {
  boot(1, -three_hours_ms);
  door();
  wall_offset = WallMillis{0};
  synchronised = true;
  door();
  synchronised = false;
  boot(2, -three_hours_ms);
  expect_true(deliver());
}

TEST_F(Times, ARightGuessCostsNoSecondSeal) {
  boot(1, 0);
  for (int n = 0; n < 30; ++n) door();
  expect_true(deliver());
  EXPECT_EQ(core->counts().batches_resealed, 0U);
}

TEST_F(Times, AClockThatIsHalfAMinuteAheadIsNotTakenForASlowLink) {
  boot(1, 0);
  deliver();
  boot(2, 30'000);
  door();
  expect_true(deliver());
  pass(seconds(100));
  gateway_says(0);
  EXPECT_EQ(error_ms(), 0);
}

TEST_F(Times, AServerThatIsFortySecondsOffMovesNoRightTime) {
  std::int64_t boots = 0;
  for (const std::int64_t off_ms : {40'000, -40'000, 40'000}) {
    boot(++boots, 0);
    if (boots > 1) gateway_says(0);
    for (int hour = 0; hour < 100; ++hour) {
      if (hour == 79) door();
      if (hour == 80) boot(++boots, 0);
      gateway_says(off_ms);
      ASSERT_EQ(error_ms(), 0) << off_ms << " in hour " << hour;
      ASSERT_TRUE(core->true_time(moment()));
      pass(seconds(3600));
    }
  }
}

TEST_F(Times, AFirstMessageThatASlowLinkHasDelayedConfirmsTheClock) {
  boot(1, 0);
  step(agent::Connected{});
  pass(seconds(4));
  gateway_says(-3000);
  EXPECT_TRUE(core->is_time_confirmed());
}

TEST_F(Times, BeyondAMinuteAnEventKeepsTheTimeOfNtpAndNotesTheDifference) {
  synchronised = true;
  for (const std::int64_t off_ms : {-three_hours_ms, std::int64_t{40'000}}) {
    boot(1, off_ms);
    door();
    const Record record = deliver().back();
    EXPECT_EQ(record.timestamp.value(), true_times.back().value() + off_ms);
    EXPECT_EQ(last_dating.skew_ms, off_ms < 0 ? off_ms : 0);
    EXPECT_FALSE(record.uncertain);
    last_dating = {};
  }
}

TEST_F(Times, ABootThatNeverLearntTheTimeLiesBetweenTwoKnownTimes) {
  boot(1, 0);
  door();
  deliver();
  boot(2, -three_hours_ms);
  boot(3, -three_hours_ms);
  door();
  pass(seconds(60));
  boot(4, -three_hours_ms);
  EXPECT_TRUE(deliver().back().uncertain);
  EXPECT_EQ(last_dating.earliest, true_times.front());
  EXPECT_EQ(last_dating.latest, cloud_time());
}

TEST_F(Times, TheDriftOfWeeksOfflineIsSpreadOverThem) {
  boot(1, 0);
  deliver();
  for (int day = 0; day < 20; ++day) {
    pass(seconds(86'400));
    lost_time = seconds(4 * (day + 1));
    wall_offset = WallMillis{-to_millis(lost_time)};
    door();
  }
  expect_true(deliver(), 100);
}

TEST_F(Times, DriftThatARebootMakesUnknowableIsMarked) {
  boot(1, 0);
  deliver();
  for (int turn = 0; turn < 4; ++turn) {
    door();
    pass(seconds(2 * 86'400));
  }
  boot(2, 0);
  boot(3, 0);
  door();
  std::vector<bool> marks;
  for (const Record& record : deliver()) marks.push_back(record.uncertain);
  EXPECT_EQ(marks, (std::vector<bool>{false, false, true, true, false}));
}

TEST_F(Times, APausedMachineDatesWhatCameBeforeAndAfter) {
  boot(1, 0);
  deliver();
  door();
  lost_time = seconds(3600);
  door();
  expect_true(deliver());
}

TEST_F(Times, AGapNamesTheCorrectedPeriod) {
  config.defaults.bytes_max = 1'000;
  boot(1, -three_hours_ms);
  while (gaps.empty()) door();
  connect();
  EXPECT_EQ(gaps.back().first_time, true_times.front());
  EXPECT_EQ(gaps.back().last_time, true_times.at(static_cast<std::size_t>(gaps.back().last.value())));
}

TEST_F(Times, AConfirmedClockOutlastsTheServersJumpAndARestart) {
  boot(1, 0);
  deliver();
  for (const std::int64_t jump_ms : {a_year_ms, -a_year_ms, std::int64_t{30'000}}) {
    pass(seconds(3600));
    gateway_says(jump_ms);
    EXPECT_EQ(error_ms(), 0);
    boot(1, 0);
    gateway_says(jump_ms);
    EXPECT_EQ(error_ms(), 0);
    EXPECT_TRUE(core->is_time_confirmed());
  }
}

TEST_F(Times, ACorrectedServerIsFollowedInTheEnd) {
  for (const auto& [own_ms, wait_s] :
       {std::pair<std::int64_t, int>{0, 0}, {-three_hours_ms, 600}, {a_year_ms, 86'400}}) {
    boot(wait_s + 1, own_ms);
    gateway_says(a_year_ms);
    EXPECT_EQ(error_ms(), a_year_ms);
    gateway_says(0);
    pass(seconds(wait_s));
    gateway_says(0);
    EXPECT_EQ(error_ms(), 0);
  }
}

TEST_F(Times, AnEventDoesNotWaitWhileItsOnlySourceOfTimeJumps) {
  boot(1, -three_hours_ms);
  connect();
  gateway_says(three_hours_ms);
  door();
  tick();
  ASSERT_EQ(batches.size(), 1U);
  EXPECT_TRUE(content(batches[0])->records.at(0).uncertain);
}

}  // namespace
}  // namespace edgelog::sim::edge
