#include "connect/adapters/sqlite_cache.h"

#include <utility>

namespace edgelog::connect {

Status SqliteCache::clear() {
  sqlite::Options options;
  options.describe = [](sqlite3* database, int result, std::string_view) {
    return sqlite::describe_error(database, result, "cache of rows in TMPDIR or /var/tmp");
  };
  auto opened = TAKE(sqlite::Database::open("", options));
  database_ = std::move(opened);
  TRY(database_.execute("PRAGMA journal_mode = OFF; CREATE TABLE cache (key TEXT PRIMARY KEY, json, position); BEGIN"));
  for (const auto& [statement, sql] :
       {std::pair(&put_, "REPLACE INTO cache VALUES (?, ?, ?)"), std::pair(&erase_, "DELETE FROM cache WHERE key = ?"),
        std::pair(&get_, "SELECT json, position FROM cache WHERE key = ?")}) {
    auto prepared = TAKE(database_.prepare(sql));
    *statement = std::move(prepared);
  }
  return Ok{};
}

Result<std::optional<RowCache::Entry>> SqliteCache::get(std::string_view key) {
  const auto found = TAKE(get_.bind(1, key).step());
  std::optional<Entry> entry;
  if (found) entry = Entry{std::string(get_.text(0)), std::string(get_.text(1))};
  get_.reset();
  return entry;
}

}  // namespace edgelog::connect
