#include "cli/backup/series.h"

#include <gtest/gtest.h>

#include "common/io/files.h"

namespace edgelog::backup {
namespace {

// The reserve is more than any disk has, as it is for a dataset with a small quota. /proc never lacks room.
TEST(Series, BackupsGiveWayOnlyIfTheLogItselfLacksRoom) {
  constexpr std::int64_t day_ms = 86'400'000, reserve = std::int64_t{1} << 60;
  std::string folder = testing::TempDir() + "series.XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  for (const std::int64_t day : {1, 2, 3})
    ASSERT_TRUE(io::replace_file(Series(folder, "cluster", WallMillis{day * day_ms}).next_name(false), "x"));
  Series series(folder, "cluster", WallMillis{4 * day_ms});
  EXPECT_TRUE(series.give_way("/proc", reserve));
  EXPECT_TRUE(series.deleted().empty());
  EXPECT_TRUE(series.give_way(folder, reserve));
  EXPECT_EQ(series.deleted().size(), 2U);
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace edgelog::backup
