#include "edge-agent/agent/input_coverage.h"

#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "edge-agent/agent/server_queue.h"

namespace edgelog::agent {
namespace {

namespace why = fleet::unheard_reason;

WallMillis true_second(std::int64_t second) { return WallMillis{1'800'000'000'000} + seconds(second); }
Instant uptime(std::int64_t second) { return Instant{} + seconds(second); }

// A box whose monotonic clock begins again at each start.
struct CoveredBox {
  InputCoverage::Start disk{.fresh_id = "b0"};
  std::optional<InputCoverage> input_coverage;
  std::int64_t second = 0, started = 0;

  Instant now() const { return uptime(second - started); }
  void start_after(std::int64_t away) {
    started = second += away;
    input_coverage.emplace(disk, now());
    disk.note = input_coverage->note(now());
    ++disk.openings;
  }
  void run(std::int64_t length, bool online = true, const char* fault = nullptr) {
    for (std::int64_t i = 0; i < length; ++i) {
      ++second;
      if (fault != nullptr) input_coverage->unheard("in", fault, {now() + seconds(-1), now()});
      if (online) input_coverage->date(now(), true_second(second));
      if (input_coverage->is_note_due(now(), false)) disk.note = input_coverage->note(now());
    }
  }
  fleet::CoveragePage page() const { return input_coverage->page(now()).value(); }
};

class CoverageRecord : public testing::Test, protected CoveredBox {
 protected:
  CoverageRecord() {
    start_after(0);
    run(100);
  }
};

TEST_F(CoverageRecord, ARunWithoutFaultsNamesNothing) {
  EXPECT_EQ(page(), (fleet::CoveragePage{"b0", true_second(0), true}));
}

TEST_F(CoverageRecord, APowerCutBeginsAtTheLastEventAndIsDatedLater) {
  disk.last_event = true_second(99);
  start_after(500);
  run(50, false);
  EXPECT_FALSE(input_coverage->page(now()));
  input_coverage->lost("in", fleet::missed_reason::queue_overflow, std::nullopt, uptime(1), 7);
  EXPECT_TRUE(input_coverage->take_gaps().empty());
  run(1);
  EXPECT_EQ(page().periods, (std::vector<fleet::UnheardPeriod>{{true_second(97), true_second(602), why::power_cut}}));
  const Gap gap = input_coverage->take_gaps().at(0);
  EXPECT_EQ(std::pair(gap.first_time, gap.last_time), std::pair(true_second(97), true_second(601)));
}

TEST_F(CoverageRecord, ARunOfAnEarlierVersionIsNotRecorded) {
  ++disk.openings;
  start_after(500);
  run(1);
  EXPECT_EQ(page().periods.at(0).reason, why::not_recorded);
}

TEST_F(CoverageRecord, AFlappingInputStopsChangingTheReport) {
  for (int i = 0; i < 100; ++i) {
    run(5, true, why::disconnected);
    run(30);
  }
  EXPECT_EQ(page().periods.size(), 6U);
  EXPECT_EQ(page().periods.back().until, fleet::still_open);
}

TEST_F(CoverageRecord, APageTurnsOnlyWhenItIsFullAndKeepsTheLastDay) {
  for (std::size_t i = 0; i < InputCoverage::full_page; ++i) {
    EXPECT_EQ(page().since, true_second(0));
    start_after(100'000);
    run(1);
    input_coverage->turn_page(now());
  }
  EXPECT_EQ(page().since, true_second(started - 100'001));
  EXPECT_EQ(page().periods.size(), 1U);
}

TEST_F(CoverageRecord, ARecordThatAWrongTimeHasDatedBeginsAgain) {
  input_coverage->date(now(), true_second(365 * 86'400LL));
  run(5);
  EXPECT_EQ(page().since, true_second(101));
}

TEST(InputCoverage, NamesEveryFaultThroughPowerCutsWithoutAClock) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Prng random(seed);
    const auto up_to = [&](std::uint64_t most) { return static_cast<std::int64_t>(1 + random.next() % most); };
    CoveredBox box;
    box.start_after(0);
    box.run(5);
    std::vector<std::int64_t> deaf;
    for (int step = 0; step < 50; ++step) {
      const std::int64_t from = box.second;
      if (up_to(2) == 1)
        box.start_after(up_to(5000));
      else
        box.run(up_to(20), false, why::no_room);
      deaf.insert(deaf.end(), {from, (from + box.second) / 2, box.second});
      box.run(up_to(90), up_to(3) == 1);
    }
    box.run(1);
    const auto periods = box.page().periods;
    EXPECT_LE(periods.size(), InputCoverage::periods_max);
    for (const std::int64_t second : deaf) {
      const auto names = [&](const auto& one) {
        return one.from <= true_second(second) && true_second(second) <= one.until;
      };
      ASSERT_TRUE(std::ranges::any_of(periods, names)) << "seed " << seed << ", second " << second;
    }
  }
}

TEST(ServerQueue, ASumThatOvertakesTheQueueIsStillItsLoss) {
  ServerQueue queue;
  queue.waited(std::nullopt, uptime(0));
  queue.dropped(uptime(0), 501);
  EXPECT_FALSE(queue.attribute_drop(uptime(1)));
  for (int second = 1; second <= 2; ++second) queue.received(uptime(second), 50);
  const ServerQueue::Drop drop = queue.attribute_drop(uptime(3)).value();
  EXPECT_TRUE(drop.is_certain);
  EXPECT_EQ(drop.count, 501);
}

TEST(ServerQueue, AnotherClientsFullQueueMakesNoRestartALoss) {
  ServerQueue queue;
  queue.dropped(uptime(0), 30);
  EXPECT_FALSE(queue.attribute_drop(uptime(5)));
  queue.waited(uptime(10), uptime(20));
  queue.received(uptime(20), 300);
  queue.dropped(uptime(21), 300);
  EXPECT_FALSE(queue.attribute_drop(uptime(25)));
}

}  // namespace
}  // namespace edgelog::agent
