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
  void mount(const char* numbers, const std::string& place, const char* source, const char* type = "ext4",
             const std::string& options = "rw") {
    std::ofstream(root / "proc/self/mountinfo", std::ios::app)
        << "21 1 " << numbers << " / " << place << " rw,noatime shared:1 - " << type << ' ' << source << ' ' << options
        << '\n';
  }
  void add_disk(const char* name, int sectors, bool hardware = true) {
    fs::create_directories(root / "sys/block" / name / (hardware ? "device" : "queue"));
    std::ofstream(root / "sys/block" / name / "size") << sectors << '\n';
  }
  Medium medium() const { return medium_of(root / "my data/agent", root); }
  bool on_flash() const { return medium() == Medium::flash; }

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
  mount("0:31", "/", "/dev/mmcblk0p2", "btrfs");
  EXPECT_TRUE(on_flash());
}

TEST_F(StorageTest, RawFlashIsFlash) {
  mount("0:17", "/", "ubi0:data", "ubifs");
  EXPECT_TRUE(on_flash());
}

TEST_F(StorageTest, AnOverlayLiesWhereItWrites) {
  const std::string upper = (root / "upper").string();
  fs::create_directory(upper);
  mount("0:20", "/", "overlay", "overlay", "rw,lowerdir=/rom,upperdir=" + upper + ",workdir=/work");
  mount("179:2", upper, "/dev/root");
  EXPECT_EQ(medium(), Medium::flash);
  mount("8:1", upper, "/dev/sda1");
  EXPECT_EQ(medium(), Medium::disk);
  mount("0:21", upper, "tmpfs-root", "tmpfs");
  EXPECT_EQ(medium(), Medium::memory_overlay);
}

TEST_F(StorageTest, MemoryIsFoundAlsoUnderAnOverlayThatHidesIt) {
  mount("0:21", "/", "none", "tmpfs");
  EXPECT_EQ(medium(), Medium::memory);
  mount("0:20", "/", "overlay", "overlay", "rw,upperdir=" + (root / "hidden").string());
  const std::uintmax_t size_kib = fs::space(root).capacity / 1024;
  std::ofstream(root / "proc/meminfo") << "MemTotal: " << 2 * size_kib << " kB\n";
  EXPECT_EQ(medium(), Medium::memory_overlay);
  std::ofstream(root / "proc/meminfo") << "MemTotal: " << size_kib << " kB\n";
  EXPECT_EQ(medium(), Medium::disk) << "a container";
}

TEST_F(StorageTest, WhereAMountNamesNoDeviceTheDisksOfTheMachineDecide) {
  add_device("7:0", "loop0");
  add_disk("mmcblk0", 60'000'000);
  add_disk("zram0", 1'000'000, false);
  add_disk("sr0", 0);
  mount("0:20", "/", "overlay", "overlay", "rw,upperdir=" + (root / "the-host's").string());
  EXPECT_TRUE(on_flash()) << "a container";
  mount("7:0", "/", "/dev/loop0", "f2fs");
  EXPECT_TRUE(on_flash()) << "an image in a file";
  mount("8:1", "/", "/dev/sda1");
  EXPECT_FALSE(on_flash());
  mount("0:31", "/", "/dev/mapper/root", "btrfs");
  EXPECT_TRUE(on_flash()) << "Btrfs on LUKS";
  add_disk("nvme0n1", 500'000'000);
  EXPECT_FALSE(on_flash());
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
