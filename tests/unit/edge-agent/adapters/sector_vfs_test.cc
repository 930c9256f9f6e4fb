#include "edge-agent/adapters/log/sector_vfs.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <thread>

#include "tests/unit/edge-agent/adapters/log_bench.h"

namespace edgelog::agent {
namespace {

// The VFS reads the clock itself, so only waiting makes a commit lone.
void let_the_log_idle() { std::this_thread::sleep_for(std::chrono::nanoseconds(lone_commit_pause.value())); }

TEST(SectorVfs, ACopyAfterEachCommitHasAllEventsWhetherItWasLoneLargeOrBusy) {
  const Folder folder;
  LogOptions options = options_in(folder);
  options.writes_sectors = true;
  Log log(options);
  std::int64_t next = 0;
  const std::vector<std::pair<bool, std::int64_t>> commits{{true, 1},    {true, 1},  {false, 1}, {true, 3},
                                                           {true, 5000}, {false, 1}, {true, 1},  {true, 1}};
  for (const auto& [lone, count] : commits) {
    if (lone) let_the_log_idle();
    log.commit({InsertEvents{stream, EventIndex{next}, EventIndex{next + count - 1}}},
               {make_run(next, next + count - 1)});
    next += count;
    const Folder other;
    const LogOptions copy = options_in(other);
    for (const char* suffix : {"", "-wal"}) std::filesystem::copy_file(options.path + suffix, copy.path + suffix);
    EXPECT_EQ(std::ssize((*LogStore::open(copy))->read_all()->events), next);
    if (next == 5007) {
      ASSERT_TRUE(log.store->checkpoint());  // the next commits overwrite old frames
    }
  }
}

}  // namespace
}  // namespace edgelog::agent
