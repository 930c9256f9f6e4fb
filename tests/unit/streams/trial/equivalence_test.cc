// For every kind of window: whatever the partitions, the lateness and the crashes, the engine ends with the results of
// `try`. EDGELOG_SEEDS=N runs more seeds.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/base/prng.h"
#include "streams/engine/correction.h"
#include "streams/engine/engine.h"
#include "streams/trial/trial.h"

namespace edgelog::streams {
namespace {

constexpr Millis before_clock_change = 1'729'900'800'000;  // 2024-10-26T00:00:00Z; Europe's change is 25 hours later

struct Kind {
  const char* name;
  const char* file;          // it may read the topics a and b
  Millis step = 400;         // the longest usual pause in a partition
  bool reads_query = false;  // the records are results of another query's windows, with corrections and retractions
};

// group_concat() shows each row and their order, and a HAVING makes results vanish when late records arrive.
const std::vector<Kind> kinds{
    {"tumbling", R"q(sql = "SELECT key, group_concat(n) AS ns, sum(n / 7.0) AS s FROM a GROUP BY key HAVING sum(n) % 3"
                     window = "1s")q"},
    {"hopping", R"q(sql = "SELECT key, n FROM a WHERE n % 4 = (SELECT count(*) FROM a) % 4"
                    window = "3s"
                    every = "1s")q"},
    {"ranking", R"q(sql = "SELECT 'all' AS key, who FROM a GROUP BY who ORDER BY sum(n), who"
                    window = "3s")q"},
    {"share_of_all", R"q(sql = "SELECT key, 1000 * sum(n) / (SELECT sum(n) FROM a) AS share FROM a GROUP BY key"
                         window = "2s")q"},
    {"empty", R"q(sql = "SELECT 'all' AS key, count(*) AS n FROM a"
                  window = "200ms"
                  empty = true)q"},
    {"before", R"q(sql = "SELECT a.key, a.n, (SELECT group_concat(e.n) FROM e WHERE e.key = a.key) AS ns FROM a"
                   around.e = { topic = "b", before = "2300ms", fields = { n = "integer" } }
                   window = "1s")q"},
    {"after", R"q(sql = """SELECT key, n FROM a WHERE NOT EXISTS (SELECT 1 FROM l WHERE l.key = a.key
                           AND l.time_ms BETWEEN a.time_ms + 1 AND a.time_ms + 700)"""
                  around.l = { topic = "a", after = "700ms" }
                  window = "500ms")q"},
    {"both_margins_hopping", R"q(sql = "SELECT key, group_concat(n) AS ns FROM v GROUP BY key"
                                 around.v = { topic = "a", before = "1500ms", after = "2s" }
                                 window = "2s"
                                 every = "1s")q"},
    {"last", R"q(sql = """SELECT a.key, a.n, s.n AS m FROM a JOIN s ON s.key = a.key AND a.time_ms >= s.time_ms
                          AND a.time_ms < s.until_ms"""
                 around.s = { topic = "b", last = "2500ms", fields = { n = "integer" } }
                 window = "1s")q"},
    {"last_by_field_empty", R"q(sql = "SELECT who AS key, n, until_ms FROM s"
                                around.s = { topic = "a", last = "6s", before = "300ms", by = "who" }
                                empty = true
                                window = "500ms")q"},
    {"sessions", R"q(sql = "SELECT key, session_start_ms, session_end_ms, group_concat(n) AS ns FROM a GROUP BY 1, 2"
                     session = { gap = "600ms", cut = "7s" }
                     window = "1s")q"},
    {"sessions_by_field", R"q(sql = "SELECT who AS key, session_start_ms, count(*) AS n FROM a GROUP BY 1, 2"
                              session = { gap = "900ms", cut = "2500ms", by = "who" }
                              window = "300ms")q"},
    {"start_last", R"q(sql = "SELECT key, group_concat(n) AS ns FROM s GROUP BY key"
                       around.s = { topic = "a", last = "4s", after = "1200ms" }
                       start = "2024-10-26T00:00:07.3Z"
                       window = "1s")q"},
    {"start_sessions", R"q(sql = "SELECT key, session_start_ms, count(*) AS n FROM a GROUP BY 1, 2"
                           session = { gap = "1s" }
                           start = "2024-10-26T00:00:07.3Z"
                           window = "1s")q"},
    {"early", R"q(sql = "SELECT key, sum(n) AS n FROM a GROUP BY key HAVING sum(n) % 2"
                  early = "1s"
                  window = "4s")q"},
    {"early_last", R"q(sql = "SELECT key, group_concat(n) AS ns FROM s GROUP BY key HAVING sum(n) % 2"
                       around.s = { topic = "a", last = "5s" }
                       early = "1s"
                       empty = true
                       window = "2s")q"},
    {"local_days", R"q(sql = "SELECT key, group_concat(n) AS ns FROM s GROUP BY key"
                       around.s = { topic = "a", last = "2d" }
                       zone = "Europe/Amsterdam"
                       window = "1d")q",
     20'000'000},
    {"local_sessions", R"q(sql = "SELECT key, session_start_ms, count(*) AS n FROM a GROUP BY 1, 2"
                           session = { gap = "4h" }
                           zone = "Europe/Amsterdam"
                           window = "2h")q",
     7'000'000},
    {"weeks", R"q(sql = "SELECT key, sum(n) AS n FROM a GROUP BY key"
                  zone = "America/New_York"
                  window = "2w"
                  every = "1w")q",
     200'000'000},
    {"months", R"q(sql = "SELECT key, sum(n) AS n FROM a GROUP BY key"
                   zone = "Asia/Kolkata"
                   early = "1s"
                   window = "1mo")q",
     500'000'000},
    {"time_from_a_field", R"q(sql = "SELECT key, group_concat(n) AS ns FROM a GROUP BY key"
                              time.a = "at"
                              window = "1s")q"},
    {"chain", R"q(sql = "SELECT key, group_concat(n) AS ns FROM a GROUP BY key"
                  window = "2s")q",
     400, true},
    {"chain_last", R"q(sql = "SELECT key, n, until_ms FROM s"
                       around.s = { topic = "a", last = "8s" }
                       window = "1s")q",
     400, true},
    {"chain_sessions", R"q(sql = "SELECT key, session_start_ms, group_concat(n) AS ns FROM a GROUP BY 1, 2"
                           session = { gap = "1s", cut = "9s" }
                           window = "1s")q",
     400, true},
};

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().what);
  return std::move(*result);
}

// What a consumer makes of a result topic: the rows of each window and key.
using FinalResults = std::map<std::pair<Millis, std::string>, std::vector<std::string>>;

void apply_result(FinalResults& table, const Output& result) {
  if (result.row == 0) table.erase({result.time, result.key});
  if (!is_retraction(result.value)) table[{result.time, result.key}].push_back(result.value);
}

class World {
 public:
  using Damage = std::function<void(Checkpoint&)>;

  World(const Kind& kind, std::uint64_t seed, Damage damage)
      : kind_(kind), has_sites_(seed % 2 == 0), random_(seed), damage_(std::move(damage)) {
    const std::string file = fmt::format("to = 'out'\nwait = '{}ms'\nlate = '{}ms'\n{}\n{}", kind.step / 4,
                                         8 * kind.step, "from.a = { n = 'integer', who = 'text' }", kind.file);
    query_ = value_of(read_query(value_of(config::Document::from_text(file, "q.toml")), "q.toml"));
    for (std::size_t source = 0; source < query_.sources.size(); ++source)
      if (query_.sources[source].first_of_topic == source)
        for (auto partition = static_cast<std::int32_t>(random_.between(0, 2)); partition >= 0; --partition)
          write_partition(source, partition);
    checkpoints_.resize(log_.size());
  }

  FinalResults of_try() {
    FinalResults table;
    const auto select = value_of(open_select(query_, directory_, stop_));
    Trial trial(query_, *select, directory_, [&](const Output& result) -> Status {
      apply_result(table, result);
      return Ok{};
    });
    for (std::size_t input = 0; input < log_.size(); ++input)
      for (std::int64_t offset = 0; offset < std::ssize(log_[input].records); ++offset)
        value_of(trial.take(event(input, offset)));
    value_of(trial.finish());
    return table;
  }

  // With `empty`, the service goes on after the last record, and `try` does not.
  FinalResults of_service() {
    while (!live()) continue;
    FinalResults table;
    for (const Output& result : topic_)
      if (result.time <= newest_) apply_result(table, result);
    return table;
  }

 private:
  struct Record {
    Millis timestamp = 0;
    std::string key, value;
  };
  struct Partition {
    std::size_t source = 0;
    std::int32_t number = 0;
    std::vector<Record> records = {};
  };

  void write_partition(std::size_t source, std::int32_t number) {
    Partition& partition = log_.emplace_back(Partition{source, number});
    for (Millis now = before_clock_change; now < before_clock_change + 50 * kind_.step;) {
      now += random_.between(0, random_.chance(1, 20) ? 8 * kind_.step : kind_.step);
      Millis time = now - (random_.chance(1, 5) ? random_.between(0, 35 * kind_.step) : 0);
      time -= time % (kind_.reads_query ? 500 : 10);  // equal times are common
      newest_ = std::max(newest_, time);
      const std::string fields =
          fmt::format(R"("n":{},"who":"p{}","at":{}}})", random_.between(1, 999), random_.between(1, 3), time);
      // A query's results of one key share a partition. Other keys may be anywhere.
      const std::string key =
          fmt::format(fmt::runtime(has_sites_ ? "k{}/d" : "k{}"),
                      kind_.reads_query ? 2 * number + random_.between(0, 1) : random_.between(1, 4));
      if (!kind_.reads_query)
        partition.records.push_back({query_.sources[source].time.name.empty() ? time : now, key, '{' + fields});
      else if (random_.chance(1, 4))
        partition.records.push_back({time, key, retraction(key, time).value});
      else
        partition.records.push_back({time, key, fmt::format("{}{},{}", window_member, time, fields)});
    }
  }

  Event event(std::size_t input, std::int64_t offset) const {
    const Partition& partition = log_[input];
    const Record& record = partition.records[static_cast<std::size_t>(offset)];
    Event event{partition.source, partition.number, offset,      record.timestamp,
                record.timestamp, record.key,       record.value};
    event.use_result_headers(query_, {.task = "first"});
    event.use_time_field(query_);
    return event;
  }

  Millis end() const { return query_.windows.end_of(query_.windows.pane_of(newest_)) + query_.after + 60 * kind_.step; }

  void commit(const Engine& engine, Outbox& outbox, const std::optional<Correction>& correction) {
    EXPECT_EQ(outbox.dead_letters, std::vector<std::string>());
    for (const Output& result : std::exchange(outbox.results, {})) topic_.push_back(result);
    for (std::size_t i = 0; i < log_.size(); ++i) {
      Checkpoint checkpoint = engine.checkpoint(i);
      if (correction) checkpoint.dirty.add(correction->pending());
      if (correction) checkpoint.late_from = std::min(checkpoint.late_from, at_correction_[i].late_from);
      if (damage_) damage_(checkpoint);
      checkpoints_[i] = value_of(read_checkpoint(checkpoint.offset, write_metadata(checkpoint)));
    }
  }

  void fill(Correction& correction) {
    at_correction_ = checkpoints_;
    correction.allow_for({}, std::ranges::count(checkpoints_, -1, &Checkpoint::late_from) == 0);
    for (const Output& result : topic_) value_of(correction.take_written(result));
    for (std::size_t i = 0; i < log_.size(); ++i)
      for (std::int64_t offset = 0; offset < checkpoints_[i].offset; ++offset) {
        correction.note(event(i, offset), offset >= checkpoints_[i].late_from, std::nullopt);
        value_of(correction.take(event(i, offset), 0, end()));
      }
  }

  // Now and then a partition looks silent although its site is only offline, and the clock takes over.
  void read(Engine& engine) {
    const auto input = static_cast<std::size_t>(random_.between(0, std::ssize(log_) - 1));
    if (engine.position(input) == std::ssize(log_[input].records)) return engine.caught_up(input, end());
    value_of(engine.take(input, event(input, engine.position(input)), end()));
    if (engine.time(input) == no_time || !random_.chance(1, 60)) return;
    for (std::size_t other = 0; other < log_.size(); ++other) engine.caught_up(other, engine.time(input));
  }

  // One life of a task. False if it crashed.
  bool live() {
    query_.memory = 64 << 20;
    const auto select = value_of(open_select(query_, directory_, stop_));
    if (random_.chance(1, 2)) query_.memory = 96 << 10;  // rows spill, and closed windows leave early
    query_.scratch = random_.chance(1, 2) ? 1 << 20 : 1 << 30;
    Evaluator evaluator(query_, *select);
    Engine engine(evaluator, checkpoints_, directory_, [] { return no_time; });
    if (query_.early > 0)
      for (const Output& result : topic_) value_of(engine.take_written(result));
    std::optional<Correction> correction;
    while (engine.restoring() || !random_.chance(1, 70)) {
      read(engine);
      const bool closed = value_of(engine.close_next());
      if (random_.chance(1, 3)) value_of(engine.correct_next());
      if (query_.early > 0 && !closed && random_.chance(1, 2)) value_of(engine.preview_next());
      if (correction && !value_of(correction->correct_next())) correction.reset();
      if (!random_.chance(1, 5)) continue;
      commit(engine, evaluator.outbox(), correction);
      if (correction || engine.restoring()) continue;
      if (!closed && engine.event_time() == end() && engine.dirty().empty()) return true;
      if (random_.chance(1, 6))
        fill(correction.emplace(evaluator, engine.dirty().take({no_time, engine.kept_from()}),
                                engine.store().empty_from(), directory_));
    }
    return false;
  }

  const std::string directory_ = std::filesystem::temp_directory_path();
  const std::atomic<bool> stop_{false};
  const Kind& kind_;
  const bool has_sites_;  // Then a correction is for single sites, if the SELECT allows that.
  std::vector<Checkpoint> at_correction_;
  Prng random_;
  Damage damage_;
  Query query_;
  std::vector<Partition> log_;
  Millis newest_ = no_time;
  std::vector<Checkpoint> checkpoints_;
  std::vector<Output> topic_;
};

std::uint64_t seeds() {
  const char* const text = std::getenv("EDGELOG_SEEDS");
  return text == nullptr ? 8 : std::stoull(text);
}

class Equivalence : public testing::TestWithParam<std::size_t> {};

TEST_P(Equivalence, TheServiceEndsWithTheResultsOfTry) {
  std::size_t results = 0;
  for (std::uint64_t seed = 1; seed <= seeds(); ++seed) {
    World world(kinds[GetParam()], seed, {});
    const FinalResults expected = world.of_try();
    ASSERT_EQ(world.of_service(), expected) << "seed " << seed;
    results += expected.size();
  }
  EXPECT_GT(results, 3 * seeds());
}

TEST_P(Equivalence, TheComparisonNoticesADamagedCheckpoint) {
  const auto differs = [&](const World::Damage& damage) {
    for (std::uint64_t seed = 1; seed <= 15; ++seed) {
      World world(kinds[GetParam()], seed, damage);
      if (const FinalResults expected = world.of_try(); world.of_service() != expected) return true;
    }
    return false;
  };
  EXPECT_TRUE(differs([](Checkpoint& checkpoint) { checkpoint.from = checkpoint.offset; }));
  EXPECT_TRUE(differs([](Checkpoint& checkpoint) { checkpoint.dirty = {}; }));
}

INSTANTIATE_TEST_SUITE_P(Windows, Equivalence, testing::Range<std::size_t>(0, kinds.size()),
                         [](const auto& each) { return kinds[each.param].name; });

}  // namespace
}  // namespace edgelog::streams
