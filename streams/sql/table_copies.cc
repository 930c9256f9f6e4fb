#include "streams/sql/table_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

// Neither may be in a transaction. Returns SQLite's code.
int copy_pages(sqlite::Database& from, sqlite::Database& to) {
  sqlite3_backup* const backup = sqlite3_backup_init(to.handle(), "main", from.handle(), "main");
  if (backup == nullptr) return sqlite3_errcode(to.handle());
  const int code = sqlite3_backup_step(backup, -1);
  sqlite3_backup_finish(backup);
  return code == SQLITE_DONE ? SQLITE_OK : code;
}

}  // namespace

Status TableCopies::load(sqlite::Database& database, std::deque<Table>& tables, const Query& query,
                         const std::string& directory) {
  if (std::ranges::none_of(tables, &Table::is_of_file)) return Ok{};
  const bool has_copy = !loaded_.empty();
  for (Table& table : tables)
    if (!has_copy && table.is_of_file()) TRY(table.load());
  TRY(database.execute("COMMIT"));
  if (has_copy)
    TRY(restore(database, tables, query));
  else
    keep(database, tables, query, directory);
  return database.execute("BEGIN");
}

// SQLite makes the file of a database without a name only when its cache is full.
void TableCopies::keep(sqlite::Database& database, const std::deque<Table>& tables, const Query& query,
                       const std::string& directory) {
  auto copy = sqlite::Database::open("", {.vfs = files_.emplace(directory, query.scratch).vfs()});
  if (!copy || !copy->execute("PRAGMA journal_mode = OFF; PRAGMA cache_size = 16") ||
      copy_pages(database, *copy) != SQLITE_OK)
    return;
  copy_ = std::move(*copy);
  for (const Table& table : tables) loaded_.push_back(table.loaded());
}

Status TableCopies::restore(sqlite::Database& database, std::deque<Table>& tables, const Query& query) {
  ASSERT(tables.size() == loaded_.size());
  const int code = copy_pages(copy_, database);
  if (code == SQLITE_NOMEM) return query.out_of_memory("the SELECT's tables", "use a smaller table");
  if (code != SQLITE_OK)
    return Error{Code::io, fmt::format("read the copy of the lookup tables: {}; check the disk of $TMPDIR or /var/tmp",
                                       sqlite3_errstr(code))};
  for (std::size_t i = 0; i < tables.size(); ++i) tables[i].adopt(loaded_[i]);
  return Ok{};
}

}  // namespace edgelog::streams
