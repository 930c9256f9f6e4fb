#include "edge-agent/adapters/enrolment/renewal_schedule.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

constexpr std::int64_t day_seconds = 86'400;

// Steps through the seconds, and counts the requests.
int count_requests(RenewalSchedule& schedule, std::pair<std::int64_t, std::int64_t> span, bool connected,
                   bool answers) {
  int requests = 0;
  for (std::int64_t second = span.first; second < span.second; ++second) {
    const Instant now = Instant{0} + seconds(second);
    if (!schedule.is_due(now, connected)) continue;
    ++requests;
    if (answers)
      schedule.answered(now, seconds(day_seconds));
    else
      schedule.failed(now);
  }
  return requests;
}

TEST(RenewalSchedule, AsksAtTheStartAndThenOnceOrTwiceADay) {
  RenewalSchedule schedule(1);
  EXPECT_EQ(count_requests(schedule, {0, day_seconds / 2}, true, true), 1);
  EXPECT_EQ(count_requests(schedule, {day_seconds / 2, day_seconds}, true, true), 1);
}

TEST(RenewalSchedule, AsksWithinAMinuteOfAnOutageAndSlowsDownToHourly) {
  RenewalSchedule schedule(1);
  count_requests(schedule, {0, 10}, true, true);
  EXPECT_EQ(count_requests(schedule, {10, 39}, false, true), 0);
  EXPECT_GE(count_requests(schedule, {39, 132}, false, true), 2);
  EXPECT_LE(count_requests(schedule, {132, day_seconds}, false, true), 54);
  EXPECT_GE(count_requests(schedule, {day_seconds, day_seconds + 3601}, false, true), 1);
  count_requests(schedule, {2 * day_seconds - 1, 2 * day_seconds}, true, true);
  EXPECT_GE(count_requests(schedule, {2 * day_seconds, 2 * day_seconds + 122}, false, true), 2);
}

TEST(RenewalSchedule, TriesEveryFiveMinutesAfterDaysWithoutANetwork) {
  RenewalSchedule schedule(1);
  EXPECT_LT(count_requests(schedule, {0, day_seconds}, false, false), 600);
  EXPECT_GE(count_requests(schedule, {day_seconds, day_seconds + 301}, false, false), 1);
}

}  // namespace
}  // namespace edgelog::agent
