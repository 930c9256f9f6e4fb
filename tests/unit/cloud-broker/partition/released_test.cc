// A data directory that an earlier release left opens whole: a broker that was killed with SIGKILL while it worked.
#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "cloud-broker/partition/store.h"
#include "tests/support/store_world.h"

namespace edgelog::broker {
namespace {

namespace fs = std::filesystem;

Buffer content_of(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  const std::string text{std::istreambuf_iterator<char>(in), {}};
  const Bytes bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

void load(const fs::path& from, testing::SimDisk& disk) {
  for (const auto& each : fs::recursive_directory_iterator(from)) {
    const std::string name = fs::relative(each.path(), from).string();
    if (each.is_directory()) {
      ASSERT_TRUE(disk.make_directory(name));
      continue;
    }
    const Buffer content = content_of(each.path());
    const Bytes bytes = content;
    const auto file = disk.open(name, port::OpenMode::fresh);
    ASSERT_TRUE(file);
    ASSERT_TRUE(disk.write(*file, 0, {&bytes, 1}));
    ASSERT_TRUE(disk.sync_now(*file));
    disk.close(*file);
  }
  ASSERT_TRUE(disk.sync_directory(""));
  for (const auto& each : fs::recursive_directory_iterator(from))
    if (each.is_directory()) {
      ASSERT_TRUE(disk.sync_directory(fs::relative(each.path(), from).string()));
    }
}

TEST(Released, ADirectoryOfFormat1OpensWholeAndGoesOn) {
  const fs::path archive = "tests/released/0231f3b.tar.zst";
  const fs::path to = fs::temp_directory_path() / ("edgelog-released-" + std::to_string(::getpid()));
  fs::create_directories(to);
  const std::string unpack = "tar --zstd -xf " + archive.string() + " -C " + to.string() + " broker-crash";
  ASSERT_EQ(std::system(unpack.c_str()), 0);  // NOLINT(cert-env33-c): paths of our own
  testing::StoreWorld world;
  load(to / "broker-crash", world.disk);
  fs::remove_all(to);
  world.open();
  std::int64_t records = 0;
  std::size_t partitions = 0;
  LeaderEpoch before{-1};
  for (Partition* const p : world.store->all()) {
    EXPECT_EQ(p->damage(), "");
    const std::int64_t count = testing::read_all(*p);
    EXPECT_EQ(count, p->end() - p->log_start());
    records += count;
    ++partitions;
    before = p->leader_epoch();
    EXPECT_EQ(world.append(*p, {}).error, 0);
  }
  EXPECT_EQ(partitions, 22u);
  EXPECT_EQ(records, 2614);
  world.commit();
  world.power_cut(testing::Survival::nothing);
  world.open();
  for (Partition* const p : world.store->all()) {
    EXPECT_EQ(p->damage(), "");
    EXPECT_GT(p->leader_epoch(), before);
    records -= testing::read_all(*p) - 1;
  }
  EXPECT_EQ(records, 0);
}

}  // namespace
}  // namespace edgelog::broker
