#include "edge-agent/adapters/log/sector_vfs.h"

#include <gtest/gtest.h>

#include <filesystem>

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

}  // namespace
}  // namespace edgelog::agent
