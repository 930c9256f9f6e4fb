// Drives the engine like a task, with late records and random crashes, and compares the result topic with a model.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <filesystem>

#include "common/base/prng.h"
#include "streams/engine/correction.h"
#include "streams/engine/engine.h"

namespace edgelog::streams {
namespace {

// The HAVING makes results vanish when late records arrive.
constexpr const char* even_sums = "sql = 'SELECT key, sum(n) AS n FROM t GROUP BY key HAVING sum(n) % 2 = 0'\n";
constexpr const char* running_totals =
    "sql = \"SELECT key, coalesce(previous(key, 'n'), 0) + sum(n) AS n FROM t GROUP BY key\"\n";
constexpr Millis story_end = 1'000'000;

template <class T>
T must(Result<T> result) {
  if (!result) ADD_FAILURE() << result.error().what;
  return std::move(*result);
}

class Story {
 public:
  using Damage = std::function<void(Checkpoint&)>;

  Story(const std::string& file, std::uint64_t seed, Damage damage) : random_(seed), damage_(std::move(damage)) {
    const std::string common = "to = 'out'\nwait = '100ms'\nlate = '3s'\nfrom.t = { n = 'integer' }\n";
    query_ = must(read_query(must(config::Document::from_text(common + file, "q.toml")), "q.toml"));
    for (auto& partition : log_)
      for (Millis time = 20'000; time < 40'000; time += random_.between(0, 400))
        partition.push_back({time - (random_.chance(1, 5) ? random_.between(0, 15'000) : 0),
                             fmt::format("k{}", random_.between(1, 4)), random_.between(1, 1'000)});
    while (!live()) continue;
  }

  bool windows_are_right() const {
    std::map<std::pair<Millis, std::string>, std::int64_t> expected, found;
    for (const auto& partition : log_)
      for (const Reading& reading : partition)
        for (Millis start = 0; start <= reading.time; start += query_.windows.every)
          if (reading.time < start + query_.windows.size) expected[{start, reading.key}] += reading.n;
    std::erase_if(expected, [](const auto& sum) { return sum.second % 2 != 0; });
    for (const Output& result : topic_) {
      if (found.contains({result.time, result.key}) && !result.corrects) return false;
      const bool changed = is_retraction(result.value)
                               ? found.erase({result.time, result.key}) == 1
                               : std::exchange(found[{result.time, result.key}], n_of(result)) != n_of(result);
      if (!changed) return false;
    }
    return found == expected;
  }

  bool totals_are_right() const {
    std::map<std::string, std::int64_t> expected, found;
    for (const auto& partition : log_)
      for (const Reading& reading : partition) expected[reading.key] += reading.n;
    for (const Output& result : topic_) found[result.key] = n_of(result);
    return found == expected;
  }

 private:
  struct Reading {
    Millis time;
    std::string key;
    std::int64_t n;
  };
  static std::int64_t n_of(const Output& result) {
    return std::stoll(result.value.substr(result.value.rfind(':') + 1));
  }

  Event event(std::size_t input, std::int64_t offset) {
    const Reading& reading = log_[input][static_cast<std::size_t>(offset)];
    value_ = fmt::format(R"({{"n":{}}})", reading.n);
    return {0, static_cast<std::int32_t>(input), offset, reading.time, reading.time, reading.key, value_};
  }

  void commit(const Engine& engine, Outbox& outbox, const std::optional<Correction>& correction) {
    EXPECT_TRUE(outbox.dead_letters.empty());
    for (const Output& result : std::exchange(outbox.results, {})) topic_.push_back(result);
    for (std::size_t i = 0; i < log_.size(); ++i) {
      Checkpoint checkpoint = engine.checkpoint(i);
      if (correction) checkpoint.dirty.add(correction->pending());
      if (damage_) damage_(checkpoint);
      checkpoints_[i] = must(read_checkpoint(checkpoint.offset, write_metadata(checkpoint)));
    }
  }

  void fill(Correction& correction) {
    for (const Output& result : topic_) must(correction.take_written(result));
    for (std::size_t i = 0; i < log_.size(); ++i)
      for (std::int64_t offset = 0; offset < checkpoints_[i].offset; ++offset)
        must(correction.take(event(i, offset), 0, story_end));
  }

  // One life of a task. False if it crashed.
  bool live() {
    query_.memory = 64 << 20;
    const auto select = must(Select::open(query_, directory_, stop_));
    if (random_.chance(1, 2)) query_.memory = 32 << 10;  // rows spill, and closed windows leave early
    for (const Output& result : topic_) must(select->previous().remember(result));
    Evaluator evaluator(query_, *select);
    Engine engine(evaluator, checkpoints_, directory_, [] { return no_time; });
    std::optional<Correction> correction;
    while (!random_.chance(1, 70)) {
      const auto input = static_cast<std::size_t>(random_.between(0, 2));
      if (engine.position(input) < std::ssize(log_[input]))
        must(engine.take(input, event(input, engine.position(input)), story_end));
      else
        engine.caught_up(input, story_end);
      const bool closed = must(engine.close_next());
      if (random_.chance(1, 3)) must(engine.correct_next());
      if (correction && !must(correction->correct_next())) correction.reset();
      if (!random_.chance(1, 5)) continue;
      commit(engine, evaluator.outbox(), correction);
      if (correction || engine.restoring()) continue;
      if (!closed && engine.event_time() == story_end && engine.dirty().empty()) return true;
      if (random_.chance(1, 6))
        fill(
            correction.emplace(evaluator, engine.dirty().take({no_time, engine.kept_from()}), end_of_time, directory_));
    }
    return false;
  }

  const std::string directory_ = std::filesystem::temp_directory_path();
  const std::atomic<bool> stop_{false};
  Prng random_;
  Damage damage_;
  Query query_;
  std::array<std::vector<Reading>, 3> log_;
  std::vector<Checkpoint> checkpoints_ = std::vector<Checkpoint>(3);
  std::vector<Output> topic_;
  std::string value_;
};

// 0 if there is none.
std::uint64_t first_wrong_seed(const std::string& sql, const char* windows, const Story::Damage& damage = {}) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const Story story(sql + windows, seed, damage);
    if (!(sql == running_totals ? story.totals_are_right() : story.windows_are_right())) return seed;
  }
  return 0;
}

TEST(Restart, TumblingWindowsEndRightAndNoResultRepeats) {
  EXPECT_EQ(first_wrong_seed(even_sums, "window = '1s'"), 0u);
}

TEST(Restart, HoppingWindowsEndRightAndNoResultRepeats) {
  EXPECT_EQ(first_wrong_seed(even_sums, "window = '3s'\nevery = '1s'"), 0u);
}

TEST(Restart, PreviousCountsEachRecordOnce) { EXPECT_EQ(first_wrong_seed(running_totals, "window = '1s'"), 0u); }

TEST(Restart, TheModelNoticesADamagedCheckpoint) {
  EXPECT_NE(first_wrong_seed(running_totals, "window = '1s'", [](Checkpoint& c) { c.closed_at = 0; }), 0u);
  EXPECT_NE(first_wrong_seed(running_totals, "window = '1s'", [](Checkpoint& c) { c.closed_at = c.offset; }), 0u);
  EXPECT_NE(first_wrong_seed(even_sums, "window = '1s'", [](Checkpoint& c) { c.from = c.offset; }), 0u);
  EXPECT_NE(first_wrong_seed(even_sums, "window = '1s'", [](Checkpoint& c) { c.dirty = {}; }), 0u);
  EXPECT_NE(first_wrong_seed(even_sums, "window = '1s'", [](Checkpoint& c) { c.open = no_time; }), 0u);
}

}  // namespace

}  // namespace edgelog::streams
