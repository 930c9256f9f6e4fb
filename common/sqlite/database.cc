#include "common/sqlite/database.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include "common/base/assert.h"

namespace edgelog::sqlite {

Error describe_error(sqlite3* database, int result, std::string_view operation) {
  const char* file = database == nullptr ? nullptr : sqlite3_db_filename(database, "main");
  return Error{Code::io, fmt::format("sqlite:{}: {}: {}", file == nullptr ? "" : file, operation.substr(0, 200),
                                     database == nullptr ? sqlite3_errstr(result) : sqlite3_errmsg(database))};
}

std::string identifier(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

void Statement::Finalize::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
void Database::Close::operator()(sqlite3* database) const { sqlite3_close_v2(database); }

Statement& Statement::bind(int index, std::int64_t value) {
  const int result = sqlite3_bind_int64(handle_.get(), index, value);
  ASSERT(result == SQLITE_OK);
  return *this;
}
Statement& Statement::bind(int index, Bytes blob) {
  const void* data = blob.empty() ? "" : static_cast<const void*>(blob.data());
  const int result = sqlite3_bind_blob64(handle_.get(), index, data, blob.size(), SQLITE_STATIC);
  ASSERT(result == SQLITE_OK);
  return *this;
}
Statement& Statement::bind(int index, std::string_view text) {
  const char* data = text.empty() ? "" : text.data();
  const int result = sqlite3_bind_text64(handle_.get(), index, data, text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  ASSERT(result == SQLITE_OK);
  return *this;
}
Statement& Statement::bind_real(int index, double value) {
  const int result = sqlite3_bind_double(handle_.get(), index, value);
  ASSERT(result == SQLITE_OK);
  return *this;
}
Statement& Statement::bind_null(int index) {
  const int result = sqlite3_bind_null(handle_.get(), index);
  ASSERT(result == SQLITE_OK);
  return *this;
}

Result<bool> Statement::step() {
  const int result = sqlite3_step(handle_.get());
  if (result == SQLITE_ROW) return true;
  if (result == SQLITE_DONE) return false;
  Error error = describe_(sqlite3_db_handle(handle_.get()), result, "step");
  sqlite3_reset(handle_.get());
  return error;
}

Status Statement::run() {
  while (true) {
    auto row = TAKE(step());
    if (!row) break;
  }
  reset();
  return Ok{};
}

void Statement::reset() {
  sqlite3_reset(handle_.get());
  sqlite3_clear_bindings(handle_.get());
}

std::int64_t Statement::integer(int column) const { return sqlite3_column_int64(handle_.get(), column); }
bool Statement::is_null(int column) const { return sqlite3_column_type(handle_.get(), column) == SQLITE_NULL; }
Bytes Statement::blob(int column) const {
  const void* data = sqlite3_column_blob(handle_.get(), column);
  return {static_cast<const std::byte*>(data), static_cast<std::size_t>(sqlite3_column_bytes(handle_.get(), column))};
}
std::string_view Statement::text(int column) const { return as_text(blob(column)); }

Result<Database> Database::open(const std::string& path, const Options& options) {
  int flags = SQLITE_OPEN_NOMUTEX | (options.access == Access::read ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE);
  if (options.access == Access::create) flags |= SQLITE_OPEN_CREATE;
  sqlite3* raw = nullptr;
  const int result = sqlite3_open_v2(path.c_str(), &raw, flags, options.vfs.empty() ? nullptr : options.vfs.c_str());
  Database database;
  database.handle_.reset(raw);
  database.describe_ = options.describe;
  if (result != SQLITE_OK) return options.describe(raw, result, "open " + path);
  sqlite3_extended_result_codes(raw, 1);
  sqlite3_busy_timeout(raw, options.busy_timeout_ms);
  const auto count_pages = [](void* pages, sqlite3*, const char*, int count) {
    *static_cast<std::int64_t*>(pages) = count;
    return SQLITE_OK;
  };
  // This replaces SQLite's own hook, which makes the automatic checkpoints.
  if (options.manual_checkpoints) sqlite3_wal_hook(raw, count_pages, database.wal_pages_.get());
  return database;
}

Status Database::execute(const std::string& sql) {
  const int result = sqlite3_exec(handle_.get(), sql.c_str(), nullptr, nullptr, nullptr);
  if (result != SQLITE_OK) return describe_(handle_.get(), result, std::string_view(sql).substr(0, 60));
  return Ok{};
}

Result<Statement> Database::prepare(std::string_view sql) {
  sqlite3_stmt* raw = nullptr;
  const int result = sqlite3_prepare_v3(handle_.get(), sql.data(), static_cast<int>(sql.size()),
                                        SQLITE_PREPARE_PERSISTENT, &raw, nullptr);
  if (result != SQLITE_OK) return describe_(handle_.get(), result, sql);
  Statement statement;
  statement.handle_.reset(raw);
  statement.describe_ = describe_;
  return statement;
}

Result<std::int64_t> Database::pragma(const char* sql) {
  auto statement = TAKE(prepare(sql));
  auto row = TAKE(statement.step());
  return row ? statement.integer(0) : 0;
}

Status Database::checkpoint() {
  const int result = sqlite3_wal_checkpoint_v2(handle_.get(), nullptr, SQLITE_CHECKPOINT_PASSIVE, nullptr, nullptr);
  if (result != SQLITE_OK) return describe_(handle_.get(), result, "checkpoint");
  return Ok{};
}

bool Database::in_transaction() const { return sqlite3_get_autocommit(handle_.get()) == 0; }
std::int64_t Database::changes() const { return sqlite3_changes64(handle_.get()); }

}  // namespace edgelog::sqlite
