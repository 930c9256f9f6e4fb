#include "streams/runtime/kept_results.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <deque>

namespace edgelog::streams {
namespace {

constexpr std::size_t answer_bytes_max = 16 << 20;
constexpr const char* kept_schema = R"SQL(
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
PRAGMA secure_delete = ON;
PRAGMA user_version = 1;
CREATE TABLE IF NOT EXISTS results (key TEXT NOT NULL, time_ms INTEGER NOT NULL, value TEXT NOT NULL);
CREATE INDEX IF NOT EXISTS results_by_key ON results (key, time_ms);
CREATE INDEX IF NOT EXISTS results_by_time ON results (time_ms);
CREATE TABLE IF NOT EXISTS relayed (time_ms INTEGER, key TEXT, source INTEGER, result INTEGER,
                                    PRIMARY KEY (time_ms, key, source, result)) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS relayed_by_result ON relayed (result);
CREATE TRIGGER IF NOT EXISTS forget_source AFTER DELETE ON results
  BEGIN DELETE FROM relayed WHERE result = old.rowid; END;
CREATE TABLE IF NOT EXISTS positions (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition));
)SQL";

std::string kept_path(const Environment& environment, const Query& query) {
  return fmt::format("{}/{}.db", environment.data, query.name);
}

// ?1 and ?2 are the span of time, and ?3 is the key. The newest results take a few seeks for each key, however many
// older ones there are. All rows of a key's newest window count; without windows, only its last record does.
std::string select_kept(const Query& query, const ResultFilter& filter) {
  constexpr const char* order = "ORDER BY time_ms DESC, results.rowid DESC";
  if (!filter.latest)
    return fmt::format("SELECT key, value, time_ms FROM results WHERE time_ms >= ?1 AND time_ms < ?2 {} {}",
                       filter.key ? "AND key = ?3" : "", order);
  constexpr const char* all_keys =
      "SELECT min(key) FROM results UNION ALL "
      "SELECT (SELECT min(key) FROM results WHERE key > name) FROM keys WHERE name IS NOT NULL";
  return fmt::format(
      "WITH RECURSIVE keys(name) AS ({}) SELECT key, value, time_ms FROM keys CROSS JOIN results ON key = name AND "
      "results.{} = (SELECT newest.{} FROM results newest WHERE key = name AND time_ms >= ?1 AND time_ms < ?2 "
      "ORDER BY time_ms DESC, newest.rowid DESC LIMIT 1) {}",
      filter.key ? "SELECT ?3" : all_keys, query.windows ? "time_ms" : "rowid", query.windows ? "time_ms" : "rowid",
      order);
}

}  // namespace

Status KeptResults::open(const Environment& environment) {
  auto database = TAKE(sqlite::Database::open(kept_path(environment, query_), {.busy_timeout_ms = 5'000}));
  database_ = std::move(database);
  const Status status = database_.execute(kept_schema);
  if (status) return Ok{};
  return Error{status.error().code,
               status.error().what + "; if the file is damaged, delete it: it is rebuilt from the topic"};
}

Result<Positions> KeptResults::positions() {
  auto rows = TAKE(database_.prepare("SELECT topic, partition, next FROM positions"));
  Positions positions;
  for (auto more = rows.step(); !more || *more; more = rows.step()) {
    if (!more) return more.error();
    positions[{std::string(rows.text(0)), static_cast<std::int32_t>(rows.integer(1))}] = rows.integer(2);
  }
  return positions;
}

Status KeptResults::clear() {
  return database_.execute(
      "BEGIN; DELETE FROM results; DELETE FROM positions; COMMIT; PRAGMA wal_checkpoint(TRUNCATE)");
}

Status KeptResults::store(const std::vector<Output>& results, const Positions& positions, Millis now) {
  auto replace = database_.prepare("DELETE FROM results WHERE key = ? AND time_ms = ?");
  auto insert = database_.prepare("INSERT INTO results VALUES (?, ?, ?)");
  // Several results of another query may give rows for one key and time, and each corrects only its own.
  auto withdraw = database_.prepare(
      "DELETE FROM results WHERE rowid IN (SELECT result FROM relayed WHERE time_ms = ? AND key = ? AND source = ?)");
  auto relate = database_.prepare("INSERT INTO relayed VALUES (?, ?, ?, last_insert_rowid())");
  auto advance = database_.prepare("REPLACE INTO positions VALUES (?, ?, ?)");
  // Age counts from the newest result, so that a replay of old records can be looked at too.
  auto expire = database_.prepare("DELETE FROM results WHERE time_ms < min(?, (SELECT max(time_ms) FROM results)) - ?");
  for (const auto* statement : {&replace, &insert, &withdraw, &relate, &advance, &expire})
    if (!*statement) return statement->error();
  TRY(database_.execute("BEGIN IMMEDIATE"));
  for (const Output& result : results) {
    if (query_.windows && result.row == 0) TRY(replace->bind(1, result.key).bind(2, result.time).run());
    const auto source = static_cast<std::int64_t>(result.source);
    if (source != 0 && result.row == 0) TRY(withdraw->bind(1, result.time).bind(2, result.key).bind(3, source).run());
    if (is_retraction(result.value)) continue;
    TRY(insert->bind(1, result.key).bind(2, result.time).bind(3, result.value).run());
    if (source != 0) TRY(relate->bind(1, result.time).bind(2, result.key).bind(3, source).run());
  }
  for (const auto& [place, next] : positions)
    TRY(advance->bind(1, place.topic).bind(2, std::int64_t{place.partition}).bind(3, next).run());
  TRY(expire->bind(1, now).bind(2, query_.keep).run());
  return database_.execute("COMMIT");
}

Result<std::string> kept_results_json(const Environment& environment, const Query& query, const ResultFilter& filter) {
  auto database = TAKE(sqlite::Database::open(kept_path(environment, query),
                                              {.access = sqlite::Access::read, .busy_timeout_ms = 2'000}));
  auto rows = TAKE(database.prepare(select_kept(query, filter)));
  rows.bind(1, filter.since).bind(2, filter.until);
  if (filter.key) rows.bind(3, *filter.key);
  std::deque<std::string> found;
  auto more = rows.step();
  for (std::size_t bytes = 0; more && *more && std::ssize(found) < filter.limit && bytes < answer_bytes_max;
       more = rows.step())
    bytes +=
        found.emplace_front(flat_json({std::string(rows.text(0)), std::string(rows.text(1)), rows.integer(2)})).size();
  if (!more) return more.error();
  return fmt::format("{{\"results\":[{}],\"more\":{}}}\n", fmt::join(found, ",\n"), *more);
}

}  // namespace edgelog::streams
