// A power cut may leave the database's file empty, full of zeros, or gone, while its WAL holds durable events. None of
// that passes for a first start.
#include <fstream>
#include <functional>

#include "edge-agent/adapters/log/disk_reserve.h"
#include "tests/unit/edge-agent/adapters/life.h"

namespace edgelog::agent {
namespace {

using std::filesystem::copy_file;
using std::filesystem::remove;
using std::filesystem::resize_file;

LogOptions with_reserve(const Folder& folder) {
  LogOptions options = options_in(folder);
  options.reserve_bytes = 64 << 10;
  return options;
}

// A log as a killed agent leaves it: nothing of it was copied out of the WAL yet.
void leave_wal(const LogOptions& options) {
  const Folder living;
  const LogOptions there = with_reserve(living);
  const DiskReserve reserve(there.path + ".reserve", there.reserve_bytes);
  Log log(there);
  write_everything_to(log);
  for (const char* suffix : {"", "-wal", ".reserve"}) copy_file(there.path + suffix, options.path + suffix);
}

void fill_with_zeros(const std::string& path) {
  const auto size = std::filesystem::file_size(path);
  resize_file(path, 0);
  resize_file(path, size);
}

TEST(LogRemains, EventsInTheWalOutliveTheirDatabaseFile) {
  const std::pair<const char*, std::function<void(const std::string&)>> cuts[] = {
      {"empty", [](const std::string& path) { resize_file(path, 0); }},
      {"zeros", fill_with_zeros},
      {"gone", [](const std::string& path) { remove(path); }},
  };
  for (const auto& [name, cut] : cuts) {
    const Folder folder;
    const LogOptions options = with_reserve(folder);
    leave_wal(options);
    cut(options.path);
    const Life life(options);
    ASSERT_FALSE(life.refused) << name << ": " << life.refused->what;
    EXPECT_FALSE(life.lost) << name;
    EXPECT_EQ(life.persisted.batches.size(), 2u) << name;
    EXPECT_EQ(life.persisted.events.size(), 161u) << name;
    EXPECT_EQ(life.persisted.sources.size(), 1u) << name;
  }
}

TEST(LogRemains, ALogThatLeftNothingIsALossAndNoFirstStart) {
  const std::pair<const char*, std::function<void(const std::string&)>> cuts[] = {
      {"both empty", [](const std::string& path) { resize_file(path, 0), resize_file(path + "-wal", 0); }},
      {"both zeros", [](const std::string& path) { fill_with_zeros(path), fill_with_zeros(path + "-wal"); }},
      {"empty, without a WAL", [](const std::string& path) { resize_file(path, 0), remove(path + "-wal"); }},
      {"a first page alone", [](const std::string& path) { remove(path + "-wal"); }},
      {"both gone", [](const std::string& path) { remove(path), remove(path + "-wal"); }},
  };
  for (const auto& [name, cut] : cuts) {
    const Folder folder;
    const LogOptions options = with_reserve(folder);
    leave_wal(options);
    cut(options.path);
    {
      Life life(options);
      ASSERT_FALSE(life.refused) << name << ": " << life.refused->what;
      EXPECT_TRUE(life.lost) << name;
      ASSERT_TRUE(life.commit(first_round())) << name;
    }
    const Life after(options);
    EXPECT_FALSE(after.lost) << name << ": said once";
    EXPECT_EQ(after.persisted.gaps.size(), 1u) << name;
  }
}

// What the WAL has is half of the log: its small rows and last events, but not the pages that a checkpoint copied.
TEST(LogRemains, WhatACheckpointHadCopiedIsALossBesideTheWal) {
  const Folder folder;
  const LogOptions options = with_reserve(folder);
  {
    const Folder living;
    const LogOptions there = with_reserve(living);
    {
      const Life first_start(there);
    }
    Log log(there);
    write_everything_to(log);
    ASSERT_TRUE(log.store->checkpoint());
    log.commit({PutMeta{{4, 9}}});
    for (const char* suffix : {"", "-wal", ".reserve"}) copy_file(there.path + suffix, options.path + suffix);
  }
  resize_file(options.path, 0);
  const Life life(options);
  ASSERT_FALSE(life.refused) << life.refused->what;
  EXPECT_TRUE(life.lost);
}

TEST(LogRemains, AFirstStartThatDiedBeforeItHadALogIsNoLoss) {
  const Folder folder;
  const LogOptions options = with_reserve(folder);
  std::ofstream(options.path).flush();
  const Life life(options);
  ASSERT_FALSE(life.refused) << life.refused->what;
  EXPECT_FALSE(life.lost);
}

// The reserve's file tells that there was a log, so it stays while its room is in use.
TEST(LogRemains, AFullDiskDoesNotMakeALossAFirstStart) {
  const Folder folder;
  const LogOptions options = with_reserve(folder);
  leave_wal(options);
  DiskReserve(options.path + ".reserve", options.reserve_bytes).give_back();
  resize_file(options.path, 0);
  remove(options.path + "-wal");
  const Life life(options);
  EXPECT_TRUE(life.lost);
}

}  // namespace
}  // namespace edgelog::agent
