#include "common/io/trash.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

namespace edgelog::io {
namespace {

namespace fs = std::filesystem;
constexpr std::uint64_t large = 3 * Trash::slice_bytes + 5;

class TrashTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = fs::temp_directory_path() / "edgelog-trash-XXXXXX";
    root = ::mkdtemp(name.data());
  }
  void TearDown() override { fs::remove_all(root); }
  fs::path make(const std::string& name, std::uint64_t bytes) const {
    std::ofstream(root / name) << "content";
    fs::resize_file(root / name, bytes);
    return root / name;
  }
  fs::path root;
};

TEST_F(TrashTest, ALargeFileLosesItsNameAtOnceAndItsSpaceLater) {
  Trash trash(root / "trash");
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(trash.take(make("segment", large)));
    ASSERT_FALSE(fs::exists(root / "segment"));
  }
  const fs::path successor = make("segment", large);
  trash.wait_until_empty();
  EXPECT_TRUE(fs::is_empty(root / "trash"));
  EXPECT_EQ(fs::file_size(successor), large);
}

TEST_F(TrashTest, SmallFilesAndLinksAreLeftToTheCaller) {
  Trash trash(root / "trash");
  fs::create_hard_link(make("backup", large), root / "hard");
  fs::create_symlink(make("elsewhere", large), root / "soft");
  make("small", 100);
  for (const char* const name : {"hard", "soft", "small", "missing"}) EXPECT_FALSE(trash.take(root / name)) << name;
}

TEST_F(TrashTest, WhatTheLastProcessLeftIsDeletedAndItsBackupStaysWhole) {
  fs::create_directory(root / "trash");
  make("trash/1", large);
  fs::create_hard_link(make("trash/2", large), root / "backup");
  Trash(root / "trash").wait_until_empty();
  EXPECT_TRUE(fs::is_empty(root / "trash"));
  EXPECT_EQ(fs::file_size(root / "backup"), large);
}

TEST_F(TrashTest, ADirectoryGoesWithItsFilesButNotWithWhatItLinksTo) {
  for (const char* const name : {"partition", "other"}) fs::create_directory(root / name);
  make("partition/segment", large);
  fs::create_directory_symlink(make("other/file", 10).parent_path(), root / "partition/link");
  Trash trash(root / "trash");
  trash.take_directory(root / "partition");
  EXPECT_FALSE(fs::exists(root / "partition"));
  trash.wait_until_empty();
  EXPECT_TRUE(fs::is_empty(root / "trash"));
  EXPECT_TRUE(fs::exists(root / "other/file"));
}

}  // namespace
}  // namespace edgelog::io
