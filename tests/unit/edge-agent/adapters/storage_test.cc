#include "edge-agent/adapters/storage.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "edge-agent/agent/write_meter.h"

namespace edgelog::agent {
namespace {

namespace fs = std::filesystem;

// A machine's /proc and /sys in a folder, with the data in "my data" below it.
class StorageTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = (fs::temp_directory_path() / "edgelog-storage-XXXXXX").string();
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    root = fs::canonical(name);
    for (const char* folder : {"proc/self", "sys/dev/block", "my data/agent"}) fs::create_directories(root / folder);
    add_device("179:2", "mmcblk0/mmcblk0p2");
    add_device("8:1", "sda/sda1");
    add_device("254:0", "dm-0");
  }
  void TearDown() override { fs::remove_all(root); }

  void add_device(const char* numbers, const char* path) {
    fs::create_directories(root / "sys/devices" / path);
    fs::create_directory_symlink(root / "sys/devices" / path, root / "sys/dev/block" / numbers);
  }
  void mount(const char* numbers, const std::string& place, const char* source) {
    std::ofstream(root / "proc/self/mountinfo", std::ios::app)
        << "21 1 " << numbers << " / " << place << " rw,noatime shared:1 - ext4 " << source << " rw\n";
  }
  bool on_flash() const { return is_on_flash(root / "my data/agent", root); }

  fs::path root;
};

TEST_F(StorageTest, TheInnermostMountDecides) {
  EXPECT_FALSE(on_flash());
  mount("179:2", "/", "/dev/root");
  mount("8:1", root.string() + "/my", "/dev/sda1");
  EXPECT_TRUE(on_flash());
  mount("8:1", root.string() + "/my\\040data", "/dev/sda1");
  EXPECT_FALSE(on_flash());
}

TEST_F(StorageTest, ACardIsFoundBelowAnEncryptedDevice) {
  mount("254:0", "/", "/dev/mapper/root");
  EXPECT_FALSE(on_flash());
  fs::create_directories(root / "sys/devices/dm-0/slaves");
  fs::create_directory_symlink("../../mmcblk0/mmcblk0p2", root / "sys/devices/dm-0/slaves/mmcblk0p2");
  EXPECT_TRUE(on_flash());
}

TEST_F(StorageTest, ACardIsFoundBelowBtrfs) {
  mount("0:31", "/", "/dev/mmcblk0p2");
  EXPECT_TRUE(on_flash());
}

TEST(WriteMeter, FollowsTheLastDayAndSeldomChangesTheReport) {
  WriteMeter meter;
  Instant now{};
  std::int64_t total = 9 << 20, changes = 0;  // the start's own writes do not count
  const auto write_for_hours = [&](std::int64_t hours, std::int64_t bytes_per_second) {
    for (std::int64_t i = 0; i < hours * 360; ++i, now = now + seconds(10), total += 10 * bytes_per_second) {
      const std::int64_t before = meter.steady_bytes_per_day();
      meter.observe(now, total);
      changes += meter.steady_bytes_per_day() != before ? 1 : 0;
    }
  };
  write_for_hours(30, 10'000);
  EXPECT_EQ(meter.bytes_per_day(), 864'000'000);
  EXPECT_EQ(meter.steady_bytes_per_day(), 864'000'000);
  EXPECT_EQ(changes, 1);
  write_for_hours(36, 1000);
  EXPECT_EQ(meter.bytes_per_day(), 86'400'000);
  EXPECT_EQ(meter.steady_bytes_per_day(), 86'400'000);
  EXPECT_LE(changes, 7);
}

}  // namespace
}  // namespace edgelog::agent
