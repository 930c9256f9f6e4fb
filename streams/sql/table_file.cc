#include "streams/sql/table_file.h"

#include <fmt/format.h>

#include <cmath>
#include <filesystem>

#include "common/text/strings.h"
#include "streams/sql/api.h"
#include "streams/sql/conversions.h"

namespace edgelog::streams {
namespace {

// The copy must compare as the original does. An application's own collations are not available here.
std::string collation_of(sqlite3_stmt* rows, int column) {
  const char* const table = sqlite3_column_table_name(rows, column);
  const char* name = nullptr;
  if (table != nullptr)
    sqlite3_table_column_metadata(sqlite3_db_handle(rows), nullptr, table, sqlite3_column_origin_name(rows, column),
                                  nullptr, &name, nullptr, nullptr, nullptr);
  for (const char* known : {"NOCASE", "RTRIM"})
    if (sqlite3_stricmp(name, known) == 0) return fmt::format(" COLLATE {}", known);
  return {};
}

// A view, and ANY in a STRICT table, can have values that an ordinary column of the same type would convert
// (https://sqlite.org/datatype3.html#type_affinity). `type` is in upper case.
bool would_convert(const std::string& type, sqlite3_value* value) {
  const auto has = [&](std::string_view part) { return type.find(part) != std::string::npos; };
  const int stored = sqlite3_value_type(value);
  if (!has("INT") && (has("CHAR") || has("CLOB") || has("TEXT")))
    return stored == SQLITE_INTEGER || stored == SQLITE_FLOAT;
  if (stored == SQLITE_TEXT) return spelled_number(text_of(value)).tag != Cell::is_null;
  if (!has("INT") && (has("REAL") || has("FLOA") || has("DOUB"))) return stored == SQLITE_INTEGER;
  return stored == SQLITE_FLOAT && sqlite3_value_double(value) == std::trunc(sqlite3_value_double(value));
}

bool lacks_wal_files(sqlite::Database& file) {
  const int code = sqlite3_exec(file.handle(), "PRAGMA schema_version", nullptr, nullptr, nullptr) & 0xff;
  return (code == SQLITE_READONLY || code == SQLITE_CANTOPEN) &&
         sqlite3_extended_errcode(file.handle()) != SQLITE_READONLY_ROLLBACK;
}

}  // namespace

// Only SQLite may open a database: closing any other descriptor of the file drops the POSIX locks that other tasks hold
// on it (https://sqlite.org/howtocorrupt.html).
bool is_sqlite_file(const std::string& path, std::int64_t size) {
  constexpr std::int64_t page_bytes_min = 512;
  if (size < page_bytes_min) return false;
  const auto file = sqlite::Database::open(path, {.access = sqlite::Access::read});
  return file && sqlite3_exec(file->handle(), "PRAGMA schema_version", nullptr, nullptr, nullptr) != SQLITE_NOTADB;
}

std::int64_t wal_bytes(const std::string& path) {
  std::error_code error;
  const auto size = std::filesystem::file_size(std::filesystem::canonical(path, error).string() + "-wal", error);
  return error ? 0 : static_cast<std::int64_t>(size);
}

Result<TableFile> open_table_file(const std::string& path) {
  auto file = TAKE(sqlite::Database::open(path, {.access = sqlite::Access::read, .busy_timeout_ms = 5'000}));
  if (!lacks_wal_files(file)) return TableFile{std::move(file)};
  if (wal_bytes(path) > 0)
    return Error{Code::io,
                 fmt::format("{0} is in WAL mode, and this user can neither read nor create its files -wal and -shm; "
                             "allow that, or run: sqlite3 {0} 'PRAGMA journal_mode = DELETE'",
                             path)};
  std::string address = "file:";
  for (const char byte : path) address += fmt::format("%{:02x}", static_cast<unsigned char>(byte));
  auto unlocked = TAKE(sqlite::Database::open(address + "?immutable=1", {.access = sqlite::Access::read}));
  return TableFile{std::move(unlocked), true};
}

Result<std::vector<std::string>> columns_for_copy(sqlite::Statement& rows) {
  std::vector<std::string> types;
  for (int i = 0; i < sqlite3_column_count(rows.handle()); ++i) {
    const char* const type = sqlite3_column_decltype(rows.handle(), i);
    types.push_back(text::upper_case(type == nullptr ? "" : type));
  }
  for (auto more = rows.step(); !more || *more; more = rows.step()) {
    if (!more) return more.error();
    for (int i = 0; std::string& type : types)
      if (would_convert(type, sqlite3_column_value(rows.handle(), i++))) type.clear();
  }
  rows.reset();
  std::vector<std::string> columns;
  for (int i = 0; const std::string& type : types) {
    columns.push_back(identifier(sqlite3_column_name(rows.handle(), i)) + ' ' + (type.empty() ? "" : identifier(type)) +
                      collation_of(rows.handle(), i));
    ++i;
  }
  return columns;
}

}  // namespace edgelog::streams
