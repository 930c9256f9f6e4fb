// A backlog of another query's results that is larger than `scratch`.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "streams/engine/engine.h"

namespace edgelog::streams {
namespace {

// Each partition has one record of 1 kB for each second.
class Backlog : public testing::Test {
 protected:
  static constexpr Millis now = 1'000'000'000;

  void start(const std::string& keys, const std::vector<Checkpoint>& checkpoints) {
    const std::string common = "sql = 'SELECT max(p) AS p FROM t'\nto = 'out'\nfrom.t.p = 'text'\nscratch = '1MiB'\n";
    query_ = *read_query(*config::Document::from_text(common + keys, "q.toml"), "q.toml");
    select_ = std::move(*Select::open(query_, directory_, stop_));
    evaluator_ = std::make_unique<Evaluator>(query_, *select_);
    engine_ = std::make_unique<Engine>(*evaluator_, checkpoints, directory_, [] { return no_time; });
    for (std::size_t input = 0; input < checkpoints.size(); ++input) engine_->hold_at(input, now);
  }

  // Reads in the worst order: a partition gets its turn only while all before it pause.
  Status step() {
    const std::vector<bool> wanted = engine_->wanted_inputs();
    const auto input = static_cast<std::size_t>(std::find(wanted.begin(), wanted.end(), true) - wanted.begin());
    if (input == wanted.size()) return Error{Code::invalid, "all partitions pause"};
    const std::int64_t offset = engine_->position(input);
    const Millis time = offset * 1'000;
    TRY(engine_->take(input, {0, static_cast<std::int32_t>(input), offset, time, time, "k", value_}, now));
    auto closed = engine_->close_next();
    while (closed && *closed) closed = engine_->close_next();
    if (!closed) return closed.error();
    return Ok{};
  }

  void expect_to_read(int records) {
    for (int i = 0; i < records; ++i) {
      const Status status = step();
      ASSERT_TRUE(status) << status.error().what;
    }
  }

  const std::string directory_ = std::filesystem::temp_directory_path();
  const std::string value_ = R"({"p":")" + std::string(1'000, 'x') + "\"}";
  const std::atomic<bool> stop_{false};
  Query query_;
  std::unique_ptr<Select> select_;
  std::unique_ptr<Evaluator> evaluator_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(Backlog, AWindowMayTakeAlmostHalfOfScratch) {
  start("window = '150s'\nwait = '1s'\nmemory = '2MiB'", std::vector<Checkpoint>(3));
  expect_to_read(5'000);
}

TEST_F(Backlog, HoppingWindowsWithALongWaitNeverPauseAllPartitions) {
  start("window = '30s'\nevery = '10s'\nwait = '45s'\nmemory = '2MiB'", std::vector<Checkpoint>(3));
  expect_to_read(5'000);
}

TEST_F(Backlog, WindowsCloseBeforeASpillThatWouldNotFit) {
  start("window = '10s'\nmemory = '256MiB'", std::vector<Checkpoint>(1));
  expect_to_read(5'000);
}

TEST_F(Backlog, CachedRowsOfClosedWindowsCloseNoWindowEarly) {
  start("window = '10s'\nlate = '1d'\nmemory = '256MiB'", std::vector<Checkpoint>(1));
  for (int probe = 0; probe < 50; ++probe) {
    expect_to_read(100);
    engine_->caught_up(0, engine_->position(0) * 1'000);
  }
  EXPECT_FALSE(engine_->has_closed_early());
}

TEST_F(Backlog, ARestoredPartitionWaitsForTheOthers) {
  start("window = '10s'\nmemory = '2MiB'", {{.offset = 10}, {.offset = 600}, {.offset = 10}});
  expect_to_read(5'000);
  EXPECT_FALSE(engine_->restoring());
}

}  // namespace
}  // namespace edgelog::streams
