#include "edge-agent/core/delivered.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

constexpr ProducerId our_origin{7};

// Event n is taken in second n, and stored alone at offset n.
StreamRow row_after(std::int64_t events) {
  StreamRow row;
  for (std::int64_t n = 0; n < events; ++n)
    note_delivered(row.delivered,
                   {our_origin, EventIndex{n}, EventIndex{n}, WallMillis{n * 1000}, WallMillis{n * 1000}, Offset{n}});
  return row;
}

uplink::LookAnswer log_with(std::int64_t first, std::int64_t last, ProducerId origin = our_origin) {
  uplink::LookAnswer answer;
  answer.log_start = Offset{first};
  answer.to = Offset{last + 1};
  if (first <= last) answer.sightings.push_back({origin, origin, EventIndex{first}, EventIndex{last}, Offset{first}});
  return answer;
}

TEST(Delivered, TheCountIsExactAndTheFirstTimeIsNeverLate) {
  const StreamRow week = row_after(604'800);
  EXPECT_LE(week.delivered.size(), delivered_spans_max);
  for (const std::int64_t lost : {1, 40, 3'600, 86'400}) {
    StreamRow row = week;
    const auto gaps = take_lost(row, log_with(0, 604'799 - lost));
    ASSERT_EQ(gaps.size(), 1U);
    EXPECT_EQ(gaps[0].count, lost);
    EXPECT_EQ(gaps[0].last_time.value(), 604'799'000);
    EXPECT_LE(gaps[0].first_time.value(), (604'800 - lost) * 1000);
    EXPECT_GE(gaps[0].first_time.value(), (604'800 - 4 * lost) * 1000);
  }
}

// Steps back as an agent does, over a log that holds the events below `end`. Returns the offsets read.
std::int64_t look_back(const StreamRow& row, Offset limit, std::int64_t end, uplink::LookAnswer& answer) {
  for (std::int64_t read = 0;; limit = std::min(answer.from, answer.to) + -1) {
    const Offset from = look_back_from(row, limit);
    answer = log_with(from.value(), end - 1);
    answer.from = from;
    answer.log_start = Offset{0};
    read += std::max<std::int64_t>(0, end - from.value());
    if (covers_the_loss(row, answer)) return read;
  }
}

TEST(Delivered, TheLookAfterARestoreGrowsWithTheLossAndNotWithTheHistory) {
  const StreamRow week = row_after(604'800);
  for (const std::int64_t lost : {1, 40, 660, 3'600}) {
    StreamRow row = week;
    uplink::LookAnswer answer;
    EXPECT_LE(look_back(row, Offset{604'798}, 604'800 - lost, answer), 4 * lost);
    const auto gaps = take_lost(row, answer);
    ASSERT_EQ(gaps.size(), 1U);
    EXPECT_EQ(gaps[0].count, lost);
    EXPECT_EQ(row.delivered.front().first, EventIndex{0});
  }
}

// The sites take turns in one partition, each with a batch an hour, and the last 150 minutes are lost.
TEST(Delivered, AThousandSitesReadHoursOfAMonthAndNameEachLostEvent) {
  constexpr std::int64_t sites = 1'000, hours = 720, end = sites * hours - 2'500;
  std::int64_t named = 0;
  for (std::int64_t site = 0; site < sites; ++site) {
    StreamRow row;
    for (std::int64_t n = 0; n < hours; ++n) {
      const WallMillis time{n * 3'600'000};
      note_delivered(row.delivered, {our_origin, EventIndex{n}, EventIndex{n}, time, time, Offset{n * sites + site}});
    }
    uplink::LookAnswer answer;
    Offset limit = row.delivered.back().offset + -1;
    do {
      const Offset from = look_back_from(row, limit);
      ASSERT_GE(from.value(), end - 8 * sites);
      answer = log_with(from.value() / sites, (end - 1 - site) / sites);
      for (uplink::Sighting& sighting : answer.sightings) sighting.offset = from;
      answer.log_start = Offset{0};
      answer.from = from;
      answer.to = Offset{end};
      limit = std::min(from, answer.to) + -1;
    } while (!covers_the_loss(row, answer));
    for (const Gap& gap : take_lost(row, answer)) named += gap.count;
  }
  EXPECT_EQ(named, 2'500);
}

TEST(Delivered, NeitherAnotherEventNorALateBatchEndsTheLook) {
  StreamRow row = row_after(10);
  uplink::LookAnswer answer = log_with(5, 5, ProducerId{8});
  answer.from = Offset{5};
  answer.log_start = Offset{0};
  EXPECT_FALSE(covers_the_loss(row, answer));
  answer.sightings[0].origin = our_origin;
  EXPECT_TRUE(covers_the_loss(row, answer));
  const DeliveredSpan late = row.delivered[5];
  row.delivered.erase(row.delivered.begin() + 5);
  note_delivered(row.delivered, late);
  EXPECT_FALSE(covers_the_loss(row, answer));
}

TEST(Delivered, ASecondRestoreNamesALossAgainOnlyIfItsGapIsLostToo) {
  StreamRow row = row_after(90);
  EXPECT_EQ(take_lost(row, log_with(0, 49)).at(0).count, 40);
  note_delivered(row.delivered,
                 {our_origin, EventIndex{90}, EventIndex{99}, WallMillis{90'000}, WallMillis{99'000}, Offset{51}});
  StreamRow same_backup = row;
  EXPECT_EQ(take_lost(same_backup, log_with(0, 49)).at(0).count, 50);
  uplink::LookAnswer later_backup = log_with(0, 49);
  later_backup.sightings.push_back(log_with(90, 94).sightings.at(0));
  const auto gaps = take_lost(row, later_backup);
  ASSERT_EQ(gaps.size(), 1U);
  EXPECT_EQ(gaps[0].first, EventIndex{95});
  EXPECT_EQ(gaps[0].count, 5);
}

// Events 4 and 5 were on their way at the first restore, and landed before the refill of 0 to 3.
TEST(Delivered, ALossBehindEventsThatStandAheadIsNotTakenForRetention) {
  StreamRow row = row_after(6);
  uplink::LookAnswer look;
  look.log_start = Offset{2};
  look.to = Offset{9};
  look.sightings = {{our_origin, our_origin, EventIndex{4}, EventIndex{5}, Offset{2}},
                    {our_origin, our_origin, EventIndex{0}, EventIndex{3}, Offset{4}}};
  expect_at_new_offsets(row, EventIndex{0});
  ASSERT_TRUE(take_lost(row, look).empty());
  for (std::int64_t n = 6; n < 1'000; ++n)
    note_delivered(row.delivered, {our_origin, EventIndex{n}, EventIndex{n}, WallMillis{n * 1000}, WallMillis{n * 1000},
                                   Offset{n + 3}});

  look.to = Offset{4};
  look.sightings.pop_back();
  const auto gaps = take_lost(row, look);
  ASSERT_EQ(gaps.size(), 2U);
  EXPECT_EQ(gaps[0].first, EventIndex{0});
  EXPECT_EQ(gaps[0].count, 4);
}

TEST(Delivered, WhatRetentionTookIsNoLoss) {
  StreamRow row = row_after(1000);
  const auto gaps = take_lost(row, log_with(333, 899));
  ASSERT_EQ(gaps.size(), 1U);
  EXPECT_EQ(gaps[0].count, 100);
}

TEST(Delivered, ACheckThatReachesTheLogsStartBlamesRetentionOnlyForTheBeginning) {  // seed 720000003908
  const StreamRow row = row_after(1000);
  uplink::LookAnswer look = log_with(1, 999);
  look.from = Offset{0};
  ASSERT_GT(row.delivered.front().last, EventIndex{1});
  EXPECT_TRUE(finds_all_above(row, look, Offset{-1}));
  look.log_start = Offset{0};
  EXPECT_FALSE(finds_all_above(row, look, Offset{-1}));
  look = log_with(1, 997);
  look.from = Offset{0};
  look.sightings.push_back(log_with(999, 999).sightings.at(0));
  EXPECT_FALSE(finds_all_above(row, look, Offset{-1}));
}

TEST(Delivered, WithoutASurvivorTheFirstEventIsUnknown) {
  StreamRow row = row_after(10);
  const auto gaps = take_lost(row, log_with(6, 5));
  ASSERT_EQ(gaps.size(), 1U);
  EXPECT_EQ(gaps[0].first, EventIndex{-1});
  EXPECT_EQ(gaps[0].count, 4);
}

TEST(Delivered, EventsOfAnotherLifeDoNotPassForOurs) {
  StreamRow row = row_after(10);
  EXPECT_EQ(take_lost(row, log_with(0, 9, ProducerId{8})).at(0).count, 10);
}

}  // namespace
}  // namespace edgelog::agent
