// What time does to a table: merging, expiry and retention.
#include <gmock/gmock.h>

#include "lake/iceberg/small_table.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

using testing::HasSubstr;

TEST(Upkeep, AQuietMonthBecomesOneFileAndItsHistoryGoes) {
  MemoryBucket store;
  const auto table = open_table(store, new_year);
  for (int n = 0; n < 4; ++n) commit_one(*table, new_year);
  tidy_up(*table, new_year + one_minute);
  EXPECT_EQ(table->table().files().size(), 4U);
  tidy_up(*table, new_year + one_day);
  EXPECT_EQ(table->table().files().size(), 1U);
  const auto data_files = [&] { return store.list("t/data/", {}, {})->objects.size(); };
  EXPECT_EQ(data_files(), 5U) << "a running query still finds its files";
  tidy_up(*table, new_year + one_day + seconds(1800));
  EXPECT_EQ(data_files(), 1U);
}

TEST(Upkeep, RetentionCountsFromStoringAndDistrustsAJumpOfTheClock) {
  MemoryBucket store;
  const TableRules rules{.history = one_minute, .retention = seconds(30 * 86'400)};
  auto table = open_table(store, new_year, rules);
  add_event(*table, WallMillis{5}, "site/device", "{}");
  commit_one(*table, new_year);
  WallMillis now = new_year + seconds(3650 * 86'400);
  tidy_up(*table, now);
  for (int day = 3; day <= 30; ++day) {
    EXPECT_EQ(table->table().metadata().totals().rows, day <= 20 ? 2 : 3) << day;
    now = now + one_day;
    table = open_table(store, now, rules);
    if (day == 20) commit_one(*table, now);
    tidy_up(*table, now);
  }
  EXPECT_THAT(*offsets_in(store, table->table().metadata()), testing::ElementsAre(2));
}

TEST(Upkeep, AClockThatWasAheadLeavesNoSnapshotInTheFuture) {
  for (const bool gets_rows : {false, true}) {
    MemoryBucket store;
    const auto table = open_table(store, new_year);
    for (int n = 0; n < 3; ++n) commit_one(*table, new_year + seconds(365 * 86'400));
    const WallMillis now = new_year + one_minute;
    gets_rows ? commit_one(*table, now) : tidy_up(*table, now);
    const Metadata stored = (*load_newest(store, "t"))->metadata;
    EXPECT_EQ(stored.updated, now);
    EXPECT_LE(stored.snapshots.back().at, now);
    EXPECT_TRUE(std::ranges::is_sorted(stored.snapshots, {}, &Snapshot::at));
  }
}

TEST(Upkeep, AReaderWithASlowClockFindsASnapshot) {
  MemoryBucket store;
  for (int claims = 0; claims < 3; ++claims) open_table(store, new_year);
  EXPECT_THAT((*load_newest(store, "t"))->json,
              HasSubstr("\"timestamp-ms\":" + std::to_string(new_year.value() - 900'000)));
}

TEST(Upkeep, ManyMonthsFillManifestsThatCommitsLeaveAlone) {
  MemoryBucket store;
  auto table = open_table(store, new_year);
  for (std::int64_t month = 0; month < 250; ++month)
    add_event(*table, WallMillis{(month - 20) * 2'700'000'000}, "a/b", "{}");
  table->add({0, table->pending().positions[0].next++, -1, std::nullopt, std::nullopt});
  ASSERT_TRUE(table->commit(new_year));
  const std::int64_t first = std::exchange(store.bytes_written, 0);
  commit_one(*table, new_year);
  EXPECT_LT(store.bytes_written, first / 10);
  std::vector<DataFile> written;
  for (const DataFile* file : table->table().files()) written.push_back(*file);
  table = open_table(store, new_year);
  EXPECT_THAT(table->table().files(),
              testing::Pointwise(
                  testing::Truly([](const auto& pair) { return *std::get<0>(pair) == std::get<1>(pair); }), written));
}

TEST(Upkeep, ADamagedFileIsNamedAndStopsNoCommit) {
  MemoryBucket store;
  const auto table = open_table(store, new_year);
  for (int n = 0; n < 10; ++n) commit_one(*table, new_year);
  const std::string name = table->table().files()[0]->name;
  store.objects.at("t/" + name).bytes[30] ^= 1;
  tidy_up(*table, new_year);
  EXPECT_THAT(table->damage(), HasSubstr(name));
  commit_one(*table, new_year);
  store.objects.at("t/" + name).bytes[30] ^= 1;
  tidy_up(*table, new_year + seconds(600));
  EXPECT_EQ(table->damage(), "");
  EXPECT_EQ(table->table().files().size(), 1U);
}

TEST(Upkeep, WhatOthersDidToATableIsNamedAndNothingIsDeleted) {
  MemoryBucket store;
  commit_one(*open_table(store, new_year), new_year);
  const auto refusal = [&] {
    const std::size_t objects = store.objects.size();
    const auto table = TopicTable::open({&store, "t"}, {}, "fedcba98", new_year, [] { return true; });
    EXPECT_EQ(store.objects.size(), objects);
    return table ? std::string() : table.error().what;
  };
  ASSERT_TRUE(store.put(version_key("t", 3), store.objects.at(version_key("t", 2)).bytes, {}, {}));
  EXPECT_THAT(refusal(), HasSubstr("another program wrote it"));
  std::erase_if(store.objects, [](const auto& object) { return object.first.starts_with("t/metadata/"); });
  EXPECT_THAT(refusal(), HasSubstr("data files but no metadata"));
}

TEST(Upkeep, ATableThatIsDeletedUnderItsWriterBeginsAgain) {
  MemoryBucket store;
  const auto table = open_table(store, new_year);
  commit_one(*table, new_year);
  store.objects.clear();
  add_event(*table, new_year, "a/b", "{}");
  EXPECT_FALSE(table->commit(new_year));
  EXPECT_TRUE(open_table(store, new_year)->committed().positions.empty());
}

TEST(Upkeep, ASmallTableKeepsOnlyItsLastRows) {
  MemoryBucket store;
  const Columns columns{{"site", Type::text}};
  for (int round = 0; round < 60; ++round) {
    Rows rows;
    rows.set_text(0, "ams");
    rows.end_row();
    ASSERT_TRUE(replace_rows(store, "sites", columns, rows, History::kept, new_year + seconds(60 * round)));
  }
  EXPECT_EQ((*load_newest(store, "sites"))->metadata.totals().rows, 1);
  EXPECT_LT(store.objects.size(), 65U);
}

}  // namespace
}  // namespace edgelog::lake
