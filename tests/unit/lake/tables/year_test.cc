// What a table and its commits cost after a year. The figures are printed for the benchmark.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <ctime>

#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

struct Cost {
  double requests = 0, bytes = 0, processor_us = 0;

  void add(const Cost& other, double times) {
    *this = {requests + other.requests * times, bytes + other.bytes * times, processor_us + other.processor_us * times};
  }
  std::string text() const {
    return fmt::format("{:.1f} requests, {:.0f} bytes, {:.0f} us", requests, bytes, processor_us);
  }
};

template <class Work>
Cost cost_of(const MemoryBucket& store, Work work) {
  const auto spent = [&] {
    return Cost{static_cast<double>(store.requests), static_cast<double>(store.bytes_written),
                static_cast<double>(std::clock()) * 1e6 / CLOCKS_PER_SEC};
  };
  const Cost before = spent();
  work();
  Cost cost = spent();
  cost.add(before, -1);
  return cost;
}

// The means for one commit.
struct Day {
  Cost commit, upkeep;
};

double upkeep_requests(std::span<const Day> days) {
  double requests = 0;
  for (const Day& day : days) requests += day.upkeep.requests;
  return requests;
}

// One site that is never quiet. Once a week another returns, with events of 40 days before.
void simulate_days(std::int64_t day_count, std::int64_t commit_minutes) {
  MemoryBucket store;
  const auto table = open_table(store, new_year);
  const std::int64_t each_day = 24 * 60 / commit_minutes;
  std::vector<Day> days(static_cast<std::size_t>(day_count));
  Cost first;
  std::size_t objects_max = 0;
  for (std::int64_t n = 0; n < day_count * each_day; ++n) {
    const WallMillis now = new_year + seconds(n * commit_minutes * 60);
    const bool has_late_site = n % (7 * each_day) == 3 * each_day + 3;
    add_event(*table, now, "ams/hall", fmt::format(R"({{"temperature_c":{}}})", 18 + n % 7));
    if (has_late_site) add_event(*table, now + seconds(-40 * 86'400), "late/hall", "{}");
    const Cost commit = cost_of(store, [&] { ASSERT(table->commit(now)); });
    if (n == 0) first = commit;
    ASSERT_EQ(commit.requests, first.requests + (has_late_site ? 1 : 0)) << "commit " << n;  // A file for each month.
    objects_max = std::max(objects_max, store.objects.size());
    Day& day = days[static_cast<std::size_t>(n / each_day)];
    day.commit.add(commit, 1 / static_cast<double>(each_day));
    day.upkeep.add(cost_of(store, [&] { tidy_up(*table, now); }), 1 / static_cast<double>(each_day));
  }
  fmt::print("first commit: {}\n", first.text());
  for (const Day* day : {&days.front(), &days.back()})
    fmt::print("a commit on day {}: {}; merging and deleting add {}\n", day - days.data() + 1, day->commit.text(),
               day->upkeep.text());
  fmt::print("after {} commits: {} files, {} of them current data files; never more than {}\n", day_count * each_day,
             store.objects.size(), table->table().files().size(), objects_max);
  EXPECT_LT(objects_max, 200U);
  // A version lists the snapshots of the last half hour, so the bytes grow for that long, and then only by digits.
  EXPECT_LT(days.back().commit.bytes, days.front().commit.bytes * 1.1);
  if (days.size() >= 14) {
    EXPECT_LT(upkeep_requests(std::span(days).last(7)), upkeep_requests(std::span(days).first(7)) * 1.1);
  }
  const auto offsets = *offsets_in(store, table->table().metadata());
  EXPECT_EQ(std::ssize(offsets), table->committed().positions.at(0).next);
  EXPECT_EQ(std::set(offsets.begin(), offsets.end()).size(), offsets.size());
}

TEST(Age, ACommitEachMinuteLeavesFewFiles) { simulate_days(2, 1); }

TEST(Age, AYearLeavesFewFilesAndCommitsThatCostWhatTheFirstDid) {
  const char* const minutes = std::getenv("EDGELOG_LAKE_COMMIT_MINUTES");
  simulate_days(365, minutes != nullptr ? std::stoll(minutes) : 120);
}

}  // namespace
}  // namespace edgelog::lake
