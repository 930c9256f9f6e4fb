#include "edge-agent/adapters/log/free_pages.h"

#include <sstream>

#include "edge-agent/adapters/log/disk_budget.h"
#include "tests/unit/edge-agent/adapters/driver_bench.h"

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
