#include "edge-agent/adapters/log/free_pages.h"

#include <sstream>

#include "edge-agent/adapters/log/disk_budget.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"
#include "tests/unit/edge-agent/adapters/power_cut_vfs.h"

namespace edgelog::agent {
namespace {

TEST(WipingFreePages, ErasesDeletedRowsBesideABacklogAndKeepsAllOthers) {
  Bench b("plain-json");
  LogStore& store = *b.log->store;
  Database& database = store.database();
  const auto add = [&](int rows, const char* word) {
    return database.execute(
        fmt::format("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {}) "
                    "INSERT INTO filler SELECT replace(hex(zeroblob(1 + i % 600)), '00', '{}') FROM n",
                    rows, word));
  };
  const auto files_have_it = [&] {
    std::ostringstream all;
    for (const char* name : {"/agent.db", "/agent.db-wal"}) all << std::ifstream(b.folder + name).rdbuf();
    return all.str().find("badge-4711") != std::string::npos;
  };
  ASSERT_TRUE(database.execute("CREATE TABLE filler (text)"));
  ASSERT_TRUE(add(1200, "badge-4711"));
  std::int64_t kept = 3000;
  ASSERT_TRUE(add(3000, "still-here"));
  ASSERT_TRUE(database.execute("DELETE FROM filler WHERE rowid <= 1200"));
  ASSERT_FALSE(store.can_shrink());
  ASSERT_TRUE(store.shrink());
  EXPECT_TRUE(files_have_it());
  for (std::optional<std::int64_t> from = 1; from; kept += 200) {
    const auto next = wipe_free_pages(database, *from);
    ASSERT_TRUE(next) << next.error().what;
    from = *next;
    ASSERT_TRUE(add(200, "still-here"));  // They take free pages between the steps.
  }
  ASSERT_TRUE(store.shrink());
  EXPECT_FALSE(files_have_it());
  EXPECT_EQ(*database.pragma("SELECT count(*) FROM filler WHERE hex(replace(text, 'still-here', '')) = ''"), kept);
  EXPECT_EQ(*database.pragma("SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
}

Result<std::unique_ptr<LogStore>> open_store_on(const PowerCutVfs& vfs) {
  LogOptions options;
  options.path = "agent.db";
  options.agent = "edge-1";
  options.vfs = vfs.name();
  return LogStore::open(options);
}

void expect_kept_rows(DiskImage image, std::int64_t rows) {
  const PowerCutVfs vfs("wiping-check", std::move(image), 0);
  const auto store = open_store_on(vfs);
  ASSERT_TRUE(store) << store.error().what;
  Database& database = (*store)->database();
  EXPECT_EQ(*database.pragma("SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
  EXPECT_EQ(*database.pragma("SELECT count(*) FROM filler WHERE hex(replace(text, 'still-here', '')) = ''"), rows);
}

TEST(WipingFreePages, APowerCutAtAnyWriteKeepsAllRowsAndOneAtTheEndBringsNothingBack) {
  for (const Writes writes : {Writes::plainly, Writes::in_sectors}) {
    PowerCutVfs vfs("wiping", {}, 1, writes);
    const auto store = open_store_on(vfs);
    ASSERT_TRUE(store) << store.error().what;
    Database& database = (*store)->database();
    const auto add = [&](int rows, const char* word) {
      for (int row = 0; row < rows; ++row)
        EXPECT_TRUE(
            database.execute(fmt::format("INSERT INTO filler SELECT replace(hex(zeroblob(500)), '00', '{}')", word)));
    };
    const auto file_has_it = [&] { return vfs.cut().at("agent.db").find("badge-4711") != std::string::npos; };
    ASSERT_TRUE(database.execute("CREATE TABLE filler (text)"));
    add(12, "badge-4711");
    add(4, "still-here");
    ASSERT_TRUE(database.execute("DELETE FROM filler WHERE rowid <= 12"));
    ASSERT_TRUE(database.execute("PRAGMA wal_checkpoint(TRUNCATE)"));
    add(2, "still-here");  // Only the WAL knows that their pages are no longer free.
    EXPECT_TRUE(file_has_it());

    std::vector<DiskImage> images;
    vfs.before_each([&] { images.push_back(vfs.cut()); });
    EXPECT_TRUE(wipe_free_pages(database, 1));
    vfs.before_each([] {});
    EXPECT_FALSE(file_has_it());
    EXPECT_GT(images.size(), 10U);
    for (DiskImage& image : images) expect_kept_rows(std::move(image), 6);
    add(3, "still-here");
    expect_kept_rows(vfs.cut(), 9);
  }
}

TEST(Shrinking, IsDueSoonAfterEachStartForWhatTheLastRunLeft) {
  ShrinkSchedule schedule;
  EXPECT_FALSE(schedule.is_due(Instant{} + seconds(5000), 0));
  EXPECT_TRUE(schedule.is_due(Instant{} + seconds(6800), 0));
  schedule.written();
  EXPECT_FALSE(schedule.is_due(Instant{} + seconds(9000), 0));
  EXPECT_TRUE(schedule.is_due(Instant{} + seconds(95'000), 0));
}

}  // namespace
}  // namespace edgelog::agent
