#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lake/scan/piece.h"
#include "lake/scan/record_maker.h"
#include "lake/scan/selection.h"
#include "tests/unit/lake/tables/memory_bucket.h"

namespace edgelog::lake {
namespace {

struct Scanned {
  std::size_t decoded = 0, matching = 0;
};

void scan_piece(const Table& table, const Selection& selection, const Piece& piece, Scanned& scanned) {
  const auto rows = read_piece(table.folder(), table.metadata().columns, piece, {fixed::site, fixed::device});
  ASSERT(rows && !rows->uses(fixed::event_time));
  scanned.decoded += rows->count;
  for (std::size_t row = 0; row < rows->count; ++row)
    if (selection.has_key(key_of(*rows, row))) ++scanned.matching;
}

Scanned scan_table(const Table& table, const Selection& selection) {
  Scanned scanned;
  for (const DataFile* file : table.files()) {
    if (!selection.may_be_in(*file)) continue;
    const auto open = std::make_shared<const OpenFile>(
        *open_file(table.folder(), table.metadata().columns, *file, read_tail(table.folder(), *file)));
    for (const parquet::Group& group : open->footer.groups)
      if (selection.may_be_in(group)) scan_piece(table, selection, {open, &group}, scanned);
  }
  return scanned;
}

// 3 sites of 100 devices send 1,000 readings each, which is more than a merge sorts at once.
std::unique_ptr<TopicTable> merged_readings(MemoryBucket& bucket) {
  auto table = open_table(bucket, new_year);
  for (std::int64_t n = 0; n < 300'000; ++n) {
    const std::string key = fmt::format("site{}/device{}", n % 3, n / 3 % 100);
    table->add({0, table->pending().positions[0].next++, new_year.value() + n * 1000, key, R"({"c":1})", {}, n % 3});
    if (n % 30'000 == 29'999) ASSERT(table->commit(new_year));
  }
  tidy_up(*table, new_year);
  return table;
}

TEST(Scanning, AMergeLeavesADeviceInFewRowGroups) {
  MemoryBucket bucket;
  const auto table = merged_readings(bucket);
  ASSERT_EQ(table->table().files().size(), 1U);
  const auto offsets = *offsets_in(bucket, table->table().metadata());
  EXPECT_EQ(std::set(offsets.begin(), offsets.end()).size(), 300'000U);
  EXPECT_EQ(offsets.size(), 300'000U);

  const Scanned device = scan_table(table->table(), {.keys = {"site0/device1"}});
  EXPECT_EQ(device.matching, 1000U);
  EXPECT_LT(device.decoded, 70'000U);
  const Scanned site = scan_table(table->table(), {.within = {"site1"}});
  EXPECT_EQ(site.matching, 100'000U);
  EXPECT_LT(site.decoded, 170'000U);
  EXPECT_EQ(scan_table(table->table(), {.key_prefix = "site2/device3"}).matching, 11'000U);
  EXPECT_EQ(scan_table(table->table(), {.within = {"site"}}).decoded, 0U);
  EXPECT_EQ(scan_table(table->table(), {.to_ms = new_year.value()}).decoded, 0U);
}

TEST(Scanning, NoFieldCanPoseAsTheSender) {
  Schema schema(fixed_columns(), {});
  Rows rows;
  const std::string value = fmt::format(R"({{"kafka_producer_id":7,"{}":7}})", producer_path);
  RowMaker().add({.key = "a/b", .value = value, .producer = 42}, schema, rows);
  RowMaker().add({.key = "a/b", .value = value}, schema, rows);
  RecordMaker maker(schema.columns());
  EXPECT_EQ(maker.make(rows, 0).producer, 42);
  EXPECT_EQ(maker.make(rows, 1).producer, std::nullopt);
  EXPECT_EQ(maker.make(rows, 1).value, value);
}

TEST(TableEras, ARecreatedTopicBeginsOneAndAnUndeletedOrRestoredOneKeepsItsFiles) {
  const Uuid first{std::byte{1}}, undeleted{std::byte{2}}, recreated{std::byte{3}};
  Eras eras;
  eras.follow(first, Eras::Evidence::unknown, 0);
  eras.follow(undeleted, Eras::Evidence::same_records, 5000);
  eras.follow(recreated, Eras::Evidence::unknown, 9000);
  EXPECT_TRUE(eras.has_file(undeleted, 1000));
  EXPECT_FALSE(eras.has_file(recreated, 9000));
  EXPECT_TRUE(eras.has_file(recreated, eras.start_ms()));
  eras.follow(undeleted, Eras::Evidence::same_records, 20'000);
  EXPECT_TRUE(eras.follows(undeleted) && eras.has_file(undeleted, 9000));
  EXPECT_FALSE(eras.has_file(undeleted, 20'000));
  EXPECT_EQ(Eras::from_text(eras.text()), eras);
}

}  // namespace
}  // namespace edgelog::lake
