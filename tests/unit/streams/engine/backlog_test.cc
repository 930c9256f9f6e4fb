// A backlog of another query's results that is larger than `scratch`.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "streams/engine/engine.h"

namespace edgelog::streams {
namespace {

// Each partition has one record of 1 kB for each second.
class LargeBacklog : public testing::Test {
 protected:
  static constexpr Millis now = 1'000'000'000;

  void start(const std::string& keys, const std::vector<Checkpoint>& checkpoints) {
    const std::string common = "sql = 'SELECT count(p) AS n FROM t'\nto = 'out'\nfrom.t.p = 'text'\nscratch = '1MiB'\n";
    query_ = *read_query(*config::Document::from_text(common + keys, "q.toml"), "q.toml");
    select_ = std::move(*Select::open(query_, directory_, stop_));
    evaluator_ = std::make_unique<Evaluator>(query_, *select_);
    begin_pass(checkpoints);
  }

  void begin_pass(const std::vector<Checkpoint>& checkpoints) {
    inputs_ = checkpoints.size();
    engine_ = std::make_unique<Engine>(*evaluator_, checkpoints, directory_, [] { return no_time; });
    engine_->read_in_passes(backlog_);
    for (std::size_t input = 0; input < inputs_; ++input) engine_->hold_at(input, now);
    ++passes_;
  }

  // Reads in the worst order: a partition gets its turn only while all before it pause or are at their end.
  Status step(std::int64_t end) {
    const std::vector<bool> wanted = engine_->wanted_inputs();
    std::size_t input = 0;
    while (input < inputs_ && (!wanted[input] || engine_->position(input) == end)) ++input;
    if (input == inputs_) return Error{Code::invalid, "all partitions pause"};
    const std::int64_t offset = engine_->position(input);
    const Millis time = offset * 1'000;
    TRY(engine_->take(input, {0, static_cast<std::int32_t>(input), offset, time, time, "k", value_}, now));
    if (offset + 1 == end) engine_->caught_up(input, end * 1'000);
    auto closed = engine_->close_next();
    while (closed && *closed) closed = engine_->close_next();
    if (!closed) return closed.error();
    if (!backlog_.is_over()) return Ok{};
    std::vector<Checkpoint> checkpoints;
    for (std::size_t i = 0; i < inputs_; ++i) checkpoints.push_back(engine_->checkpoint(i));
    begin_pass(checkpoints);
    return Ok{};
  }

  // Each window that is due must be written once, with all its records.
  void expect_whole_windows(std::int64_t end) {
    while (engine_->event_time() < end * 1'000) {
      const Status status = step(end);
      ASSERT_TRUE(status) << status.error().what;
      ASSERT_LT(passes_, 60);
    }
    const Windows& windows = query_.windows;
    Millis window = windows.first_containing(0);
    for (const Output& result : evaluator_->outbox().results) {
      const Millis count =
          (windows.end_of(window) - std::max<Millis>(window, 0)) / 1'000 * static_cast<Millis>(inputs_);
      ASSERT_EQ(result.value, fmt::format(R"({}{},"n":{}}})", window_member, window, count));
      window = windows.next(window);
    }
    EXPECT_EQ(window, windows.first_containing(end * 1'000 - query_.wait));
  }

  const std::string directory_ = std::filesystem::temp_directory_path();
  const std::string value_ = R"({"p":")" + std::string(1'000, 'x') + "\"}";
  const std::atomic<bool> stop_{false};
  Query query_;
  Backlog backlog_;
  std::size_t inputs_ = 0;
  int passes_ = 0;
  std::unique_ptr<Select> select_;
  std::unique_ptr<Evaluator> evaluator_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(LargeBacklog, AWindowMayTakeAlmostHalfOfScratch) {
  start("window = '150s'\nwait = '1s'\nmemory = '2MiB'", std::vector<Checkpoint>(3));
  expect_whole_windows(1'700);
}

TEST_F(LargeBacklog, HoppingWindowsWithALongWaitNeverPauseAllPartitions) {
  start("window = '30s'\nevery = '10s'\nwait = '45s'\nmemory = '2MiB'", std::vector<Checkpoint>(3));
  expect_whole_windows(1'700);
}

TEST_F(LargeBacklog, APassEndsBeforeASpillThatWouldNotFit) {
  start("window = '10s'\nmemory = '256MiB'", std::vector<Checkpoint>(1));
  expect_whole_windows(1'700);
}

TEST_F(LargeBacklog, CachedRowsOfClosedWindowsCauseNoSecondPass) {
  start("window = '10s'\nlate = '1d'\nmemory = '256MiB'", std::vector<Checkpoint>(1));
  for (int probe = 1; probe <= 50; ++probe) expect_whole_windows(probe * 100);
  EXPECT_EQ(passes_, 1);
}

TEST_F(LargeBacklog, ARestoredPartitionWaitsForTheOthers) {
  start("window = '10s'\nmemory = '2MiB'", {{.offset = 10}, {.offset = 600}, {.offset = 10}});
  expect_whole_windows(1'700);
  EXPECT_FALSE(engine_->restoring());
}

}  // namespace
}  // namespace edgelog::streams
