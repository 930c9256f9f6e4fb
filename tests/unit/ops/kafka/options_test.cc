#include "ops/kafka/options.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace edgelog::ops {
namespace {

TEST(Workers, APackagedServiceCountsFromWhenItIsEnabledOrStarted) {
  std::string root = testing::TempDir() + "workers-XXXXXX";
  ASSERT_NE(::mkdtemp(root.data()), nullptr);
  const auto count_with = [&](const std::string& path) {
    std::filesystem::create_directories(root + path);
    return workers_in_use({{"127.0.0.1", 8083}, {"127.0.0.1", 9500}, {"other", 8083}}, root).size();
  };
  EXPECT_EQ(count_with("/etc"), 3U) << "setup has configured none of them";
  EXPECT_EQ(count_with("/etc/edgelog/connect"), 2U);
  EXPECT_EQ(count_with("/etc/edgelog/streams"), 1U);
  EXPECT_EQ(count_with("/var/lib/edgelog-connect"), 2U);
  EXPECT_EQ(count_with("/etc/systemd/system/multi-user.target.wants/edgelog-streams.service"), 3U);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace edgelog::ops
