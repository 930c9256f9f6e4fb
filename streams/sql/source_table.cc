#include "streams/sql/source_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "common/text/event_columns.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

// The number of a plan. Higher ones stand for the table's indexes.
enum Lookup { by_scan, by_key, in_order_of_sites, by_first_index };

class SourceCursor : public sqlite3_vtab_cursor {
 public:
  explicit SourceCursor(SourceTable& table)
      : sqlite3_vtab_cursor{}, table_(table), cells_(1 + table.source.fields.size() + table.event_columns.size()) {}

  int start(int lookup, std::span<sqlite3_value*> wanted) {
    rest_ = {};
    chunk_ = row_ = 0;
    ++table_.scans;
    indexed_ = false;
    groups_ = lookup == by_key ? candidates(wanted[0]) : table_.rows.all();
    if (lookup == in_order_of_sites) sort_by_site();
    if (lookup < by_first_index) return next();
    RowIndex& index = table_.indexes[static_cast<std::size_t>(lookup - by_first_index)];
    const auto built = index.build({table_.rows, cells_.size(), table_.joined_expressions}, table_.memory);
    if (!built) return built.error().code == Code::full ? SQLITE_NOMEM : SQLITE_IOERR;
    indexed_ = *built;
    if (!indexed_) return next();
    matches_ = index.find(wanted);
    return next();
  }

  int next() {
    if (!table_.windowed) return next_record();
    const int code = indexed_ ? next_match() : next_in_groups();
    ended_ = groups_.empty();
    if (!ended_) key_ = groups_.front()->key;
    return code;
  }

  int column(sqlite3_context* context, int index) const {
    if (index >= first_cell_column)
      return_cell(context, cells_[static_cast<std::size_t>(index - first_cell_column)]);
    else if (index == window_column && table_.windowed)
      sqlite3_result_int64(context, table_.window);
    else if (index == key_column && !key_.empty())
      sqlite3_result_text(context, key_.data(), static_cast<int>(key_.size()), SQLITE_STATIC);
    return SQLITE_OK;
  }

  int rowid(sqlite3_int64* id) const {
    *id = table_.windowed ? static_cast<sqlite3_int64>(std::uint64_t{groups_.front()->rank} << 32 | row_) : 1;
    return SQLITE_OK;
  }

  int ended() const { return ended_; }
  void close() { by_site_.clear(); }

 private:
  // The order of keys is another one: ams-1/a comes before ams/a, and keys without a site stand anywhere.
  void sort_by_site() {
    if (by_site_.empty()) {  // The inner loop of a join starts many times.
      by_site_.assign(groups_.begin(), groups_.end());
      std::ranges::stable_sort(by_site_, {}, [](const auto* group) { return text::event_place(group->key).site; });
    }
    groups_ = by_site_;
  }

  int next_record() {
    ended_ = chunk_ == table_.records.size();
    if (ended_) return SQLITE_OK;
    table_.current = chunk_++;
    key_ = table_.records[table_.current].key;
    std::string_view bytes = table_.records[table_.current].cells;
    for (Cell& cell : cells_) take_cell(bytes, cell);
    return SQLITE_OK;
  }

  int next_in_groups() {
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
    for (Cell& cell : cells_) take_cell(rest_, cell);
    ++row_;
    return SQLITE_OK;
  }

  int next_match() {
    groups_ = {};
    if (matches_.empty()) return SQLITE_OK;
    const RowIndex::Entry& match = matches_.front();
    matches_ = matches_.subspan(1);
    groups_ = table_.rows.all().subspan(match.group, 1);
    row_ = match.row;
    auto bytes = groups_.front()->cells.part({match.chunk, match.at, match.size}, buffer_);
    if (!bytes) return SQLITE_IOERR;
    for (Cell& cell : cells_) take_cell(*bytes, cell);
    return SQLITE_OK;
  }

  // Whether a number is compared as a number or as text depends on the other operand, so SQLite checks each row again.
  KeyedRows::Groups candidates(sqlite3_value* key) const {
    const int type = sqlite3_value_type(key);
    if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) return table_.rows.find_number(sqlite3_value_double(key));
    return text_of(key).empty() ? KeyedRows::Groups() : table_.rows.find(text_of(key));
  }

  SourceTable& table_;
  bool indexed_ = false, ended_ = true;
  std::string_view key_;
  std::span<const RowIndex::Entry> matches_;  // those after the current row
  KeyedRows::Groups groups_;                  // the current one and those after it
  std::size_t chunk_ = 0, row_ = 0;           // without windows, each record is a chunk
  std::vector<KeyedRows::Group*> by_site_;
  std::string buffer_;
  std::string_view rest_;
  std::vector<Cell> cells_;
};

struct ConnectedSource : sqlite3_vtab {
  SourceTable& table;
  std::unique_ptr<SourceCursor> spare = {};  // a query without windows opens a cursor for each record
};

ConnectedSource& connected(sqlite3_vtab* base) { return *static_cast<ConnectedSource*>(base); }
SourceCursor& cursor_of(sqlite3_vtab_cursor* base) { return *static_cast<SourceCursor*>(base); }

int connect_source(sqlite3* database, void* data, int, const char* const*, sqlite3_vtab** out, char** error) {
  auto& table = *static_cast<SourceTable*>(data);
  // HIDDEN keeps a column out of SELECT *; the results of a window get this one anyway.
  std::string schema = "CREATE TABLE x(key TEXT, window_start_ms INTEGER HIDDEN, time_ms INTEGER";
  const std::span<const Field> fields = table.source.fields;
  for (const Field& field : std::span(table.source.fields).first(table.source.declared.size()))
    schema += ", " + column_definition(field);
  for (const EventColumn column : table.event_columns) schema += ", " + column_definition(column);
  for (const Field& field : fields.subspan(table.source.declared.size())) schema += ", " + column_definition(field);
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

// A constant would use an index only once, and IN would change the order of the rows.
bool joins_with_equals(sqlite3_index_info* plan, int i) {
  const auto& constraint = plan->aConstraint[i];
  sqlite3_value* constant = nullptr;
  return constraint.usable &&
         (constraint.op == SQLITE_INDEX_CONSTRAINT_EQ || constraint.op == SQLITE_INDEX_CONSTRAINT_IS) &&
         (constraint.iColumn == key_column || constraint.iColumn >= first_cell_column) &&
         sqlite3_vtab_rhs_value(plan, i, &constant) != SQLITE_OK && sqlite3_vtab_in(plan, i, -1) == 0;
}

bool finds_key(sqlite3_index_info* plan, int i) {
  const auto& constraint = plan->aConstraint[i];
  return constraint.usable && constraint.iColumn == key_column && constraint.op == SQLITE_INDEX_CONSTRAINT_EQ &&
         sqlite3_stricmp(sqlite3_vtab_collation(plan, i), "BINARY") == 0;
}

// SQLite checks each row that a lookup finds.
int choose_lookup(SourceTable& table, sqlite3_index_info* plan) {
  std::vector<int> constraints, columns;
  int key = -1;
  for (int i = 0; i < plan->nConstraint; ++i) {
    if (finds_key(plan, i)) key = i;
    const int expression = plan->aConstraint[i].op - SQLITE_INDEX_CONSTRAINT_FUNCTION;
    if (expression >= 0 ? plan->aConstraint[i].usable == 0 : !joins_with_equals(plan, i)) continue;
    constraints.push_back(i);
    columns.push_back(expression >= 0 ? RowIndex::column_for_expression(expression) : plan->aConstraint[i].iColumn);
  }
  if (key >= 0 && std::ranges::count(columns, key_column) == std::ssize(columns)) {
    plan->aConstraintUsage[key].argvIndex = 1;
    return by_key;
  }
  if (columns.empty()) return by_scan;
  for (int argument = 0; const int i : constraints) plan->aConstraintUsage[i].argvIndex = ++argument;
  const auto place = std::ranges::find(table.indexes, columns, &RowIndex::columns) - table.indexes.begin();
  if (place == std::ssize(table.indexes)) table.indexes.emplace_back(columns);
  return by_first_index + static_cast<int>(place);
}

// Sorting the keys spares SQLite the sorting of all rows for GROUP BY site.
bool wants_order_of_sites(const SourceTable& table, const sqlite3_index_info& plan) {
  const auto site = std::ranges::find(table.event_columns, EventColumn::site);
  const auto column = first_cell_column + 1 + std::ssize(table.source.declared) + (site - table.event_columns.begin());
  return site != table.event_columns.end() && plan.nOrderBy == 1 && plan.aOrderBy[0].iColumn == column &&
         !plan.aOrderBy[0].desc;
}

int plan_source(sqlite3_vtab* base, sqlite3_index_info* plan) {
  plan->idxStr = const_cast<char*>(source_plan_mark);
  plan->estimatedRows = 1;
  if (connected(base).table.windowed) {
    plan->idxNum = choose_lookup(connected(base).table, plan);
    plan->estimatedRows = plan->idxNum == by_scan ? 100'000 : 10;
    plan->orderByConsumed = plan->nOrderBy == 1 && plan->aOrderBy[0].iColumn == key_column && !plan->aOrderBy[0].desc;
    if (plan->idxNum == by_scan && wants_order_of_sites(connected(base).table, *plan)) {
      plan->idxNum = in_order_of_sites;
      plan->orderByConsumed = 1;
    }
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
  cursor_of(cursor).close();
  connected(cursor->pVtab).spare.reset(&cursor_of(cursor));
  return SQLITE_OK;
}

void call_may_equal(sqlite3_context* context, int, sqlite3_value**) { sqlite3_result_int(context, 1); }

// https://sqlite.org/vtab.html#the_xfindfunction_method
int find_source_function(sqlite3_vtab*, int, const char* called, SqlFunction* function, void** data) {
  const std::string_view name = called;
  if (!name.starts_with(may_equal_function)) return 0;
  *function = call_may_equal;
  *data = nullptr;
  return SQLITE_INDEX_CONSTRAINT_FUNCTION + text::number_in<int>(name.substr(may_equal_function.size()));
}

sqlite3_module source_module() {
  using Cursor = sqlite3_vtab_cursor*;
  sqlite3_module calls{};
  calls.xCreate = calls.xConnect = connect_source;
  calls.xDestroy = calls.xDisconnect = disconnect_source;
  calls.xBestIndex = plan_source;
  calls.xFindFunction = find_source_function;
  calls.xOpen = open_source;
  calls.xClose = close_source;
  calls.xFilter = [](Cursor cursor, int lookup, const char*, int count, sqlite3_value** wanted) {
    return cursor_of(cursor).start(lookup, {wanted, static_cast<std::size_t>(count)});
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

void add_may_equal(sqlite::Database& database, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    add_function(database, fmt::format("{}{}", may_equal_function, i).c_str(), 2, call_may_equal);
}

void SourceTable::clear() {
  records = {};
  if (!windowed) return;
  rows.clear();
  for (RowIndex& index : indexes) index.clear();
}

Result<bool> SourceTable::add(sqlite::Database& database, EventColumn column) {
  const auto has_name = [&](const Field& field) { return text::lower_case(field.name) == name_of(column); };
  if (std::ranges::count(event_columns, column) > 0 || std::ranges::any_of(source.fields, has_name)) return false;
  event_columns.push_back(column);
  TRY(database.execute("DROP TABLE " + identifier(source.name)));
  TRY(create(database));
  return true;
}

Status SourceTable::create(sqlite::Database& database) {
  static const sqlite3_module calls = source_module();
  const std::string name = "topic " + source.name;
  sqlite3_create_module(database.handle(), name.c_str(), &calls, this);
  return database.execute(fmt::format("CREATE VIRTUAL TABLE {} USING {}", identifier(source.name), identifier(name)));
}

}  // namespace edgelog::streams
