#include "edge-agent/adapters/log/sector_vfs.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <filesystem>

#include "tests/unit/edge-agent/adapters/faulty_vfs.h"
#include "tests/unit/edge-agent/adapters/log_bench.h"

namespace edgelog::agent {
namespace {

TEST(SectorVfs, ACopyAfterAnyCommitHasAllEvents) {
  const SectorVfs vfs("always-lone", "unix", open_direct_file, Duration{0});
  const Folder folder;
  LogOptions options = options_in(folder);
  options.vfs = "always-lone";
  Log log(options);
  std::int64_t next = 0;
  for (int round = 0; round < 40; ++round) {
    const std::int64_t last = next + (round % 10 == 9 ? 5000 : round % 3);
    const auto events = make_run(next, last);
    log.commit({InsertEvents{events.stream, events.first, events.last}}, {events});
    next = last + 1;
    const Folder other;
    const LogOptions copy = options_in(other);
    for (const char* suffix : {"", "-wal"}) std::filesystem::copy_file(options.path + suffix, copy.path + suffix);
    ASSERT_EQ(std::ssize((*LogStore::open(copy))->read_all()->events), next);
    if (round == 20) {
      ASSERT_TRUE(log.store->checkpoint());  // the next commits overwrite old frames
    }
  }
}

TEST(SectorVfs, ABusyLogJoinsItsWritesAndUndoesACommitIfOneFindsTheDiskFull) {
  FaultyVfs disk;
  const SectorVfs vfs("never-lone", FaultyVfs::name(), open_direct_file, Duration{INT64_MAX});
  const Folder folder;
  LogOptions options = options_in(folder);
  options.vfs = "never-lone";
  int writes = 0, failing = 0;
  disk.on_write([&](const std::string&, std::int64_t) { return ++writes == failing ? SQLITE_FULL : SQLITE_OK; });
  Log log(options);
  const auto few = make_run(0, 9), many = make_run(10, 49'999);
  writes = 0;
  log.commit({InsertEvents{few.stream, few.first, few.last}}, {few});
  EXPECT_EQ(writes, 1);
  const CommitWork work{{2, {InsertEvents{many.stream, many.first, many.last}}}, {many}};
  for (failing = 1;; ++failing) {
    writes = 0;
    CommitDone done;
    const Status status = log.writer->apply(work, done);
    if (status) break;
    ASSERT_EQ(status.error().code, Code::full);
    ASSERT_EQ(log.store->read_all()->events.size(), 10U);
  }
  EXPECT_GT(failing, 2);
  EXPECT_LT(writes, failing) << "a failed write went unnoticed";
  failing = 0;
  EXPECT_EQ(log.store->read_all()->events.size(), 50'000U);
}

}  // namespace
}  // namespace edgelog::agent
