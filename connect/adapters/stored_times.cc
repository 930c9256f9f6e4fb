// TableStore::read_times() of PostgreSQL and SQLite.
#include <fmt/format.h>

#include "common/io/loop.h"
#include "common/json/writer.h"
#include "connect/adapters/postgres_arrays.h"
#include "connect/adapters/postgres_store.h"
#include "connect/adapters/sqlite_store.h"

namespace edgelog::connect {

Outcome PostgresStore::read_times(const TimesQuestion& question, StoredTimes& times) {
  if (database_.get() == nullptr) return {WriteStatus::failed, "database: not connected"};
  ArrayParameters parameters;
  parameters.add_texts(question.keys);
  const std::string sql =
      fmt::format("SELECT {0}, to_json({4}) #>> '{{}}', {1} FROM {2} WHERE {0}::text = ANY ($1::text[]) AND {3}",
                  database_.quoted(settings_.rules.key), question.by_device(), database_.quoted_table(question.table),
                  question.is_certain(), database_.quoted(question.time_column));
  const auto result = parameters.run(database_.get(), sql);
  if (PQresultStatus(result.get()) != PGRES_TUPLES_OK) return database_.classify_error(result.get());
  times.now_ms = io::wall_now().value();
  for (int row = 0; row < PQntuples(result.get()); ++row) {
    const auto cell = [&](int column) { return std::string(PQgetvalue(result.get(), row, column)); };
    times.add(cell(0), cell(1), cell(2) == "t");
  }
  return {};
}

Outcome SqliteStore::read_times(const TimesQuestion& question, StoredTimes& times) {
  if (database_.handle() == nullptr) return {WriteStatus::failed, "the database is not open"};
  std::string keys;
  for (const std::string_view key : question.keys) keys += (keys.empty() ? "" : ",") + json::quoted(key);
  const std::string sql =
      fmt::format("SELECT {0}, event_time, {1} FROM {2} WHERE {0} IN (SELECT value FROM json_each(?)) AND {3}",
                  sqlite::identifier(settings_.rules.key), question.by_device(), sqlite::identifier(question.table),
                  question.is_certain());
  const auto found = rows(sql.c_str(), fmt::format("[{}]", keys));
  if (!found) return {WriteStatus::failed, found.error().what};
  times.now_ms = io::wall_now().value();
  for (const auto& row : *found) times.add(row[0], row[1], row[2] == "1");
  return {};
}

}  // namespace edgelog::connect
