#include "edge-agent/adapters/log/sqlite.h"

#include <fmt/format.h>
#include <sqlite3.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <span>

#include "common/base/assert.h"
#include "common/record/crc32c.h"
#include "edge-agent/adapters/log/database_file.h"

namespace edgelog::agent {
namespace {

Code code_of(int result) {
  switch (result & 0xff) {
    case SQLITE_FULL: return Code::full;
    case SQLITE_ERROR:  // all SQL is ours and fixed: where it does not fit, the schema is not what it was
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_FORMAT: return Code::corrupt;
    case SQLITE_BUSY:
    case SQLITE_LOCKED: return Code::locked;
    case SQLITE_CANTOPEN: return Code::not_found;
    case SQLITE_TOOBIG: return Code::invalid;
    default: return Code::io;
  }
}

// A header that forbids writing, in a file that may be written.
bool forbids_writing(const char* file, int result) {
  return result == SQLITE_READONLY && file != nullptr && access(file, W_OK) == 0;
}

Error error_of(sqlite3* database, int result, std::string_view operation) {
  const char* file = database == nullptr ? nullptr : sqlite3_db_filename(database, "main");
  const Code code = forbids_writing(file, result) ? Code::corrupt : code_of(result);
  return Error{code, fmt::format("{} {}: {} (SQLite {})", operation, file == nullptr ? "" : file,
                                 database == nullptr ? sqlite3_errstr(result) : sqlite3_errmsg(database),
                                 database == nullptr ? result : sqlite3_extended_errcode(database))};
}

std::uint32_t crc_of(std::int64_t value, std::uint32_t so_far) {
  std::array<std::byte, 8> bytes;
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::byte>(value >> (56 - 8 * i));
  return record::crc32c(bytes, so_far);
}

void row_crc(sqlite3_context* context, int count, sqlite3_value** values) {
  std::uint32_t crc = 0;
  for (sqlite3_value* value : std::span(values, static_cast<std::size_t>(count))) {
    const int type = sqlite3_value_type(value);
    const std::array kind = {static_cast<std::byte>(type)};
    crc = record::crc32c(kind, crc);
    if (type == SQLITE_INTEGER) crc = crc_of(sqlite3_value_int64(value), crc);
    if (type != SQLITE_TEXT && type != SQLITE_BLOB) continue;
    const auto* data = static_cast<const std::byte*>(sqlite3_value_blob(value));
    const auto size = static_cast<std::size_t>(sqlite3_value_bytes(value));
    crc = record::crc32c({data, size}, crc_of(static_cast<std::int64_t>(size), crc));
  }
  sqlite3_result_int64(context, crc);
}

// SQLite knows a full disk by ENOSPC alone. A user's quota that is used up is one too, and so no reason to stop.
ssize_t full_if_over_quota(ssize_t written) {
  if (written < 0 && errno == EDQUOT) errno = ENOSPC;
  return written;
}

sqlite3_syscall_ptr system_write = nullptr, system_pwrite = nullptr, system_pwrite64 = nullptr;

ssize_t write_database_file(int file, const void* bytes, std::size_t count) {
  return full_if_over_quota(reinterpret_cast<decltype(&::write)>(system_write)(file, bytes, count));
}
template <sqlite3_syscall_ptr& system>
ssize_t write_file_at(int file, const void* bytes, std::size_t count, off_t at) {
  return full_if_over_quota(reinterpret_cast<decltype(&::pwrite)>(system)(file, bytes, count, at));
}

template <class Call>
void go_before(const char* name, Call* ours, sqlite3_syscall_ptr& system) {
  sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
  const auto call = reinterpret_cast<sqlite3_syscall_ptr>(ours);
  const sqlite3_syscall_ptr now = vfs->xGetSystemCall(vfs, name);
  if (now == nullptr || now == call) return;  // this build of SQLite does without, or it is done
  system = now;
  vfs->xSetSystemCall(vfs, name, call);
}

sqlite3_file* main_file_of(Database& database) {
  sqlite3_file* file = nullptr;
  sqlite3_file_control(database.handle(), "main", SQLITE_FCNTL_FILE_POINTER, &file);
  return file;
}

Status file_outcome(int result, std::string_view operation) {
  if (result == SQLITE_OK || result == SQLITE_IOERR_SHORT_READ) return Ok{};
  return Error{code_of(result), fmt::format("{} the log's file: {}", operation, sqlite3_errstr(result))};
}

}  // namespace

Status read_main_file(Database& database, MutableBytes into, std::int64_t at) {
  sqlite3_file* const file = main_file_of(database);
  return file_outcome(file->pMethods->xRead(file, into.data(), static_cast<int>(into.size()), at), "read");
}

Status write_main_file(Database& database, Bytes bytes, std::int64_t at) {
  sqlite3_file* const file = main_file_of(database);
  return file_outcome(file->pMethods->xWrite(file, bytes.data(), static_cast<int>(bytes.size()), at), "write");
}

Status sync_main_file(Database& database) {
  sqlite3_file* const file = main_file_of(database);
  return file_outcome(file->pMethods->xSync(file, SQLITE_SYNC_NORMAL), "sync");
}

void configure_sqlite() {
  // Refused (SQLITE_MISUSE) once SQLite has begun, which is harmless.
  sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  go_before("write", write_database_file, system_write);
  go_before("pwrite", write_file_at<system_pwrite>, system_pwrite);
  go_before("pwrite64", write_file_at<system_pwrite64>, system_pwrite64);
}

Result<Database> open_log_database(const std::string& path, bool create, const std::string& vfs) {
  auto database = Database::open(path, {.access = create ? sqlite::Access::create : sqlite::Access::write,
                                        .vfs = vfs,
                                        .manual_checkpoints = true,
                                        .describe = error_of});
  if (!database) return database;
  const int result = sqlite3_create_function_v2(database->handle(), "row_crc", -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
                                                nullptr, row_crc, nullptr, nullptr, nullptr);
  if (result != SQLITE_OK) return error_of(database->handle(), result, "open");
  return database;
}

}  // namespace edgelog::agent
