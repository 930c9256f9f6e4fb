#include "streams/sql/source_table.h"

#include <fmt/format.h>

#include <memory>

#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

enum SourceColumn { key_column, window_column, first_cell_column };

class SourceCursor : public sqlite3_vtab_cursor {
 public:
  explicit SourceCursor(const SourceTable& table)
      : sqlite3_vtab_cursor{}, table_(table), cells_(table.source.fields.size() + 1) {}

  int start(sqlite3_value* key) {
    groups_ = key == nullptr ? table_.rows.all() : candidates(key);
    rest_ = {};
    chunk_ = row_ = 0;
    return next();
  }

  int next() {
    while (rest_.empty()) {
      if (groups_.empty()) return SQLITE_OK;
      if (chunk_ == groups_.front()->cells.chunks()) {
        groups_ = groups_.subspan(1);
        chunk_ = row_ = 0;
        continue;
      }
      const auto chunk = groups_.front()->cells.chunk(chunk_++, buffer_);
      if (!chunk) return SQLITE_IOERR;
      rest_ = *chunk;
    }
    for (Cell& cell : cells_) cell = take_cell(rest_);
    ++row_;
    return SQLITE_OK;
  }

  int column(sqlite3_context* context, int index) const {
    const std::string& key = groups_.front()->key;
    if (index >= first_cell_column)
      return_cell(context, cells_[static_cast<std::size_t>(index - first_cell_column)]);
    else if (index == window_column && table_.windowed)
      sqlite3_result_int64(context, table_.window);
    else if (index == key_column && !key.empty())
      sqlite3_result_text(context, key.data(), static_cast<int>(key.size()), SQLITE_STATIC);
    return SQLITE_OK;
  }

  int rowid(sqlite3_int64* id) const {
    *id = static_cast<sqlite3_int64>(std::uint64_t{groups_.front()->rank} << 32 | row_);
    return SQLITE_OK;
  }

  int ended() const { return groups_.empty(); }

 private:
  // Whether a number is compared as a number or as text depends on the other operand, so SQLite checks each row again.
  KeyedRows::Groups candidates(sqlite3_value* key) const {
    const int type = sqlite3_value_type(key);
    if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) return table_.rows.find_number(sqlite3_value_double(key));
    return text_of(key).empty() ? KeyedRows::Groups() : table_.rows.find(text_of(key));
  }

  const SourceTable& table_;
  KeyedRows::Groups groups_;  // the current one and those after it
  std::size_t chunk_ = 0, row_ = 0;
  std::string buffer_;
  std::string_view rest_;
  std::vector<Cell> cells_;
};

struct ConnectedSource : sqlite3_vtab {
  const SourceTable& table;
  std::unique_ptr<SourceCursor> spare = {};  // a query without windows opens a cursor for each record
};

ConnectedSource& connected(sqlite3_vtab* base) { return *static_cast<ConnectedSource*>(base); }
SourceCursor& cursor_of(sqlite3_vtab_cursor* base) { return *static_cast<SourceCursor*>(base); }

int connect_source(sqlite3* database, void* data, int, const char* const*, sqlite3_vtab** out, char** error) {
  const auto& table = *static_cast<const SourceTable*>(data);
  // HIDDEN keeps a column out of SELECT *; the results of a window get this one anyway.
  std::string schema = "CREATE TABLE x(key TEXT, window_start_ms INTEGER HIDDEN, time_ms INTEGER";
  for (const Field& field : table.source.fields) schema += ", " + column_definition(field);
  if (const int result = sqlite3_declare_vtab(database, (schema + ")").c_str())) {
    *error = sqlite3_mprintf("%s", sqlite3_errmsg(database));
    return result;
  }
  *out = new ConnectedSource{{}, table};
  return SQLITE_OK;
}

int disconnect_source(sqlite3_vtab* base) {
  delete &connected(base);
  return SQLITE_OK;
}

bool use_key_constraint(sqlite3_index_info* plan) {
  for (int i = 0; i < plan->nConstraint; ++i) {
    const auto& constraint = plan->aConstraint[i];
    if (!constraint.usable || constraint.iColumn != key_column || constraint.op != SQLITE_INDEX_CONSTRAINT_EQ) continue;
    if (sqlite3_stricmp(sqlite3_vtab_collation(plan, i), "BINARY") != 0) continue;
    plan->aConstraintUsage[i] = {.argvIndex = 1, .omit = 0};
    return true;
  }
  return false;
}

int plan_source(sqlite3_vtab* base, sqlite3_index_info* plan) {
  plan->idxStr = const_cast<char*>(source_plan_mark);
  plan->estimatedRows = 1;
  if (connected(base).table.windowed) {
    plan->estimatedRows = use_key_constraint(plan) ? 10 : 100'000;
    plan->orderByConsumed = plan->nOrderBy == 1 && plan->aOrderBy[0].iColumn == key_column && !plan->aOrderBy[0].desc;
  }
  plan->estimatedCost = static_cast<double>(plan->estimatedRows);
  return SQLITE_OK;
}

int open_source(sqlite3_vtab* base, sqlite3_vtab_cursor** out) {
  ConnectedSource& source = connected(base);
  *out = source.spare ? source.spare.release() : new SourceCursor(source.table);
  return SQLITE_OK;
}

int close_source(sqlite3_vtab_cursor* cursor) {
  connected(cursor->pVtab).spare.reset(&cursor_of(cursor));
  return SQLITE_OK;
}

sqlite3_module source_module() {
  using Cursor = sqlite3_vtab_cursor*;
  sqlite3_module calls{};
  calls.xCreate = calls.xConnect = connect_source;
  calls.xDestroy = calls.xDisconnect = disconnect_source;
  calls.xBestIndex = plan_source;
  calls.xOpen = open_source;
  calls.xClose = close_source;
  calls.xFilter = [](Cursor cursor, int, const char*, int count, sqlite3_value** keys) {
    return cursor_of(cursor).start(count > 0 ? keys[0] : nullptr);
  };
  calls.xNext = [](Cursor cursor) { return cursor_of(cursor).next(); };
  calls.xEof = [](Cursor cursor) { return cursor_of(cursor).ended(); };
  calls.xColumn = [](Cursor cursor, sqlite3_context* context, int index) {
    return cursor_of(cursor).column(context, index);
  };
  calls.xRowid = [](Cursor cursor, sqlite3_int64* id) { return cursor_of(cursor).rowid(id); };
  return calls;
}

}  // namespace

Status SourceTable::create(sqlite::Database& database) {
  static const sqlite3_module calls = source_module();
  const std::string name = "topic " + source.name;
  sqlite3_create_module(database.handle(), name.c_str(), &calls, this);
  return database.execute(fmt::format("CREATE VIRTUAL TABLE {} USING {}", identifier(source.name), identifier(name)));
}

}  // namespace edgelog::streams
