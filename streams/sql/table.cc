#include "streams/sql/table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <set>

#include "streams/query/csv_table.h"
#include "streams/sql/api.h"
#include "streams/sql/date_use.h"
#include "streams/sql/table_file.h"

namespace edgelog::streams {
namespace {

// Indexes on fewer rows cost next to nothing.
constexpr std::size_t large_table_rows = 20'000;

// Whether the statement finds the table's rows only by equality. The bytecode tells, whatever alias the table has
// (https://sqlite.org/opcode.html#OpenRead).
bool only_looks_up(sqlite::Database& database, const std::string& table, const sqlite::Statement& statement) {
  enum { address, opcode, p1, p2, p3, p4, p5 };
  constexpr std::int64_t seeks_equal = 2;
  auto trees = database.prepare("SELECT rootpage FROM sqlite_schema WHERE tbl_name = ?");
  auto code = database.prepare(fmt::format("EXPLAIN {}", sqlite3_sql(statement.handle())));
  if (!trees || !code) return false;
  trees->bind(1, std::string_view(table));
  std::set<std::int64_t> roots, cursors;
  for (auto row = trees->step(); row && *row; row = trees->step()) roots.insert(trees->integer(0));
  for (auto row = code->step(); row && *row; row = code->step()) {
    const std::string_view name = code->text(opcode);
    const bool opens = name == "OpenRead" || name == "ReopenIdx";
    if (opens && roots.contains(code->integer(p2)) && (code->integer(p5) & seeks_equal) == 0)
      cursors.insert(code->integer(p1));
    const bool scans = name == "Rewind" || name == "Last" || name.starts_with("SeekG") || name.starts_with("SeekL");
    if (scans && cursors.contains(code->integer(p1))) return false;
  }
  return true;
}

}  // namespace

Status Table::located(Status status) const {
  if (status) return status;
  if (sqlite3_errcode(database_.handle()) == SQLITE_NOMEM ||
      (file_ && sqlite3_errcode(file_->handle()) == SQLITE_NOMEM))
    return query_.out_of_memory("table " + spec_.name, "use a smaller table");
  return Error{Code::corrupt, spec_.place + ": " + status.error().what};
}

Status Table::load() {
  ++loads_;
  if (!is_of_file()) return located(load_topic());
  loaded_ = {};
  file_.reset();
  unlocked_ = false;
  version_ = file_version();
  if (is_sqlite_file(spec_.file, version_[1])) return located(load_sqlite());
  const auto add_row = [this](std::string_view cells) {
    ++loaded_.rows;
    return insert(cells);
  };
  return located(read_csv(
      spec_, [&](std::string_view column) { return use_of_dates(query_, column); },
      [&](const auto& fields) { return create_keyed(fields); }, add_row, loaded_.doubt));
}

// A commit in WAL mode leaves the file's time unchanged; data_version shows it.
Table::Version Table::file_version() {
  struct stat file{};
  if (::stat(spec_.file.c_str(), &file) != 0) return {};
  const auto commits = file_ ? file_->pragma("PRAGMA data_version") : 0;
  return {static_cast<std::int64_t>(file.st_ino), file.st_size,           file.st_mtim.tv_sec, file.st_mtim.tv_nsec,
          unlocked_ ? wal_bytes(spec_.file) : 0,  commits ? *commits : -1};
}

bool Table::file_changed() { return is_of_file() && file_version() != version_; }

Status Table::create(const std::vector<std::string>& columns, bool keyed) {
  const std::string name = identifier(spec_.name);
  const std::string end =
      keyed ? fmt::format(", PRIMARY KEY ({})) WITHOUT ROWID", identifier(loaded_.key_column)) : ")";
  TRY(database_.execute(
      fmt::format("DROP TABLE IF EXISTS {0}; CREATE TABLE {0} ({1}{2}", name, fmt::join(columns, ", "), end)));
  auto statement = TAKE(database_.prepare(
      fmt::format("INSERT INTO {} VALUES ({})", name, fmt::join(std::string(columns.size(), '?'), ","))));
  insert_ = std::move(statement);
  return Ok{};
}

Status Table::create_keyed(const std::vector<Field>& fields) {
  std::vector<std::string> columns;
  for (const Field& field : fields) columns.push_back(column_definition(field));
  loaded_.key_column = fields.front().name;
  return create(columns, true);
}

Status Table::insert(std::string_view cells) {
  for (int index = 1; !cells.empty(); ++index) {
    const Cell cell = take_cell(cells);
    if (cell.tag == Cell::is_integer) insert_.bind(index, cell.integer);
    if (cell.tag == Cell::is_real) insert_.bind_real(index, cell.real);
    // Without a copy, which could fail at the memory limit.
    if (cell.tag == Cell::is_text && sqlite3_bind_text(insert_.handle(), index, cell.text.data(),
                                                       static_cast<int>(cell.text.size()), SQLITE_STATIC) != SQLITE_OK)
      return Error{Code::full, "a text is too long"};
  }
  Status status = insert_.run();
  if (status || (sqlite3_errcode(database_.handle()) & 0xff) != SQLITE_CONSTRAINT) return status;
  return Error{Code::invalid,
               fmt::format("the first column, {}, is the table's key; here it is empty or repeats an earlier row",
                           loaded_.key_column)};
}

Status Table::load_sqlite() {
  auto file = TAKE(open_table_file(spec_.file));
  file_.emplace(std::move(file.database));
  unlocked_ = file.unlocked;
  version_.back() = file_version().back();
  TRY(file_->execute("BEGIN"));  // both passes see the same rows
  TRY(copy_rows());
  TRY(file_->execute("COMMIT"));
  if (unlocked_ && file_changed()) return Error{Code::io, spec_.file + " changed while it was read"};
  return Ok{};
}

Status Table::copy_rows() {
  auto rows = file_->prepare("SELECT * FROM " + identifier(spec_.table));
  if (!rows)
    return Error{Code::invalid,
                 fmt::format(R"({}: {}; for a table of another name write {{ file = "...", table = "NAME" }})",
                             spec_.file, sqlite3_errmsg(file_->handle()))};
  const int count = sqlite3_column_count(rows->handle());
  const auto columns = TAKE(columns_for_copy(*rows));
  loaded_.key_column.clear();
  TRY(create(columns, false));
  for (auto more = rows->step(); !more || *more; more = rows->step()) {
    if (!more) return more.error();
    for (int i = 0; i < count; ++i)
      if (const int result = sqlite3_bind_value(insert_.handle(), i + 1, sqlite3_column_value(rows->handle(), i)))
        return Error{Code::full, sqlite3_errstr(result)};
    TRY(insert_.run());
  }
  return Ok{};
}

Status Table::load_topic() {
  std::vector<Field> fields{{"key"}};
  fields.insert(fields.end(), spec_.fields.begin(), spec_.fields.end());
  TRY(create_keyed(fields));
  auto statement =
      TAKE(database_.prepare(fmt::format("DELETE FROM {} WHERE key = CAST(? AS TEXT)", identifier(spec_.name))));
  erase_ = std::move(statement);
  return Ok{};
}

Status Table::apply(std::string_view key, std::optional<std::string_view> value) {
  if (key.empty() || key.size() > 64 << 10)
    return Error{Code::invalid, "a row of a table needs a key of at most 64 KiB"};
  TRY(located(erase_.bind(1, as_bytes(key)).run()));
  if (!value) return Ok{};
  std::string row;
  add_cell(row, key);
  TRY(decoder_.decode(*value, spec_.fields, row));
  TRY(located(insert(row)));
  // The planner's statistics follow the table as it grows.
  return std::has_single_bit(++applied_) ? analyze() : Ok{};
}

// Each further index of a large table would take as long as reading its file.
Result<bool> Table::needs_only_key(const Compiled& select) {
  const auto is_other_column = [this](const auto& name) {
    return name.first == spec_.name && name.second != loaded_.key_column;
  };
  if (loaded_.rows < large_table_rows || std::ranges::any_of(select.compared_as_numbers, is_other_column)) return false;
  TRY(analyze());
  return only_looks_up(database_, spec_.name, select.statement);
}

Status Table::index(const Compiled& select) {
  TRY(located(find_used_columns(select)));
  for (const auto& [table, column] : select.compared_as_numbers)
    if (table == spec_.name)
      TRY(located(database_.execute(fmt::format("CREATE INDEX IF NOT EXISTS {} ON {} (comparable({}))",
                                                identifier(fmt::format("{} by number in {}", table, column)),
                                                identifier(table), identifier(column)))));
  const auto is_done = TAKE(needs_only_key(select));
  if (is_done) return Ok{};
  for (const auto& [table, column] : select.reads) {
    if (table != spec_.name || column.empty() || column == loaded_.key_column || column == "ROWID") continue;
    const std::string sql = fmt::format("CREATE INDEX IF NOT EXISTS {} ON {} ({})", identifier(table + " by " + column),
                                        identifier(table), identifier(column));
    TRY(located(database_.execute(sql)));
  }
  return analyze();
}

Status Table::analyze() { return located(database_.execute(("ANALYZE main." + identifier(spec_.name)))); }

}  // namespace edgelog::streams
