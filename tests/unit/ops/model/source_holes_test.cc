// Events that a device sends late are no loss, in the list of losses, the alerts and a site's coverage alike.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "common/uplink/names.h"
#include "ops/model/alerts.h"
#include "ops/model/coverage_ledger.h"

namespace edgelog::ops {
namespace {

class LateEvents : public testing::Test {
 protected:
  void add(std::string_view members, std::string_view device, std::string_view sender) {
    const std::string value = fmt::format(R"({{"agent":"a","input":"in","source":"{}",{}}})", device, members);
    const EventView record{.time_ms = 1000,
                           .record = {.key = as_bytes("a"), .value = as_bytes(value)},
                           .from_agent = true,
                           .producer = uplink::make_producer_id(sender, 1)};
    losses.add(std::string(uplink::gaps_topic), record, 1000);
    ledger.add_gap(record);
  }
  void skipped(int first, int last) {
    add(fmt::format(R"("reason":"source_hole","source_first":{},"source_last":{})", first, last), "door", "a");
  }
  void arrived(int first, int last, std::string_view device = "door", std::string_view sender = "a") {
    add(fmt::format(R"("reason":"arrived_late","arrived_first":{},"arrived_last":{})", first, last), device, sender);
  }
  std::int64_t lost() const {
    std::int64_t listed = 0, covered = 0;
    for (const Loss& loss : losses.all()) listed += loss.events;
    const Coverage coverage = ledger.coverage();
    for (const CoveredPeriod& period : coverage.periods) covered += period.state == Covered::lost ? period.events : 0;
    EXPECT_EQ(covered, listed);
    EXPECT_EQ(alerts_of({.at_ms = 2000, .losses = losses.all()}).size(), listed > 0 ? 1U : 0U);
    return listed;
  }

  Losses losses;
  CoverageLedger ledger{Building{"ams", {Assignment{.agent = "a", .site = "ams"}}}, TimeSpan{0, 2000}};
};

TEST_F(LateEvents, ShrinkTheirHoleInAnyOrderUntilItIsGone) {
  skipped(10, 14);
  for (int twice = 0; twice < 2; ++twice) arrived(12, 12);
  EXPECT_EQ(lost(), 4);
  arrived(13, 14);
  arrived(10, 11);
  EXPECT_EQ(lost(), 0);
}

TEST_F(LateEvents, FillNoHoleOfAnotherDeviceSenderOrCount) {
  skipped(1, 2);
  arrived(1, 2, "gate");
  arrived(1, 2, "door", "stranger");
  skipped(1, 2);
  arrived(1, 2);
  EXPECT_EQ(lost(), 2);
}

TEST_F(LateEvents, AHoleBeyondTheLimitStaysCounted) {
  constexpr int holes = SourceHoles::holes_max + 1;
  for (int number = 0; number < holes; ++number) skipped(2 * number, 2 * number);
  arrived(0, 0);
  EXPECT_EQ(lost(), holes);
}

}  // namespace
}  // namespace edgelog::ops
