#pragma once
// Owners of SQLite's handles: a connection and its prepared statements, with failures as Result. One thread at a time.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

struct sqlite3;
struct sqlite3_stmt;

namespace edgelog::sqlite {

// Makes the Error for SQLite's `result`. `database` is null if SQLite could not allocate it.
using DescribeError = Error (*)(sqlite3* database, int result, std::string_view operation);
// "sqlite:PATH: OPERATION: SQLite's message"
Error describe_error(sqlite3* database, int result, std::string_view operation);

enum class Access { read, write, create };
struct Options {
  Access access = Access::create;
  std::string vfs = {};             // empty for the system's
  int busy_timeout_ms = 0;          // how long to wait for another connection's lock
  bool manual_checkpoints = false;  // the caller watches wal_pages() and calls checkpoint()
  DescribeError describe = describe_error;
};

// A prepared statement. Bind from 1, step until it gives false; then reset() before the next use. Columns
// from 0, valid until the next step or reset; a blob's view too.
class Statement {
 public:
  Statement() = default;
  Statement& bind(int index, std::int64_t value);
  Statement& bind(int index, Bytes blob);  // not copied: must live until reset()
  Statement& bind(int index, std::string_view text);
  Statement& bind_real(int index, double value);
  Statement& bind_null(int index);
  Result<bool> step();  // true: there is a row
  Status run();         // steps to the end and resets
  void reset();

  std::int64_t integer(int column) const;
  Bytes blob(int column) const;
  std::string_view text(int column) const;
  bool is_null(int column) const;
  sqlite3_stmt* handle() const { return handle_.get(); }

 private:
  friend class Database;
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const;
  };
  std::unique_ptr<sqlite3_stmt, Finalize> handle_;
  DescribeError describe_ = describe_error;
};

class Database {
 public:
  static Result<Database> open(const std::string& path, const Options& options = {});
  sqlite3* handle() const { return handle_.get(); }  // null if not open
  Status execute(const std::string& sql);
  Result<Statement> prepare(std::string_view sql);
  Result<std::int64_t> pragma(const char* sql);  // the first column of the first row
  // Copies the WAL into the database, as far as it goes; then the WAL begins again from its start.
  Status checkpoint();
  // Pages in the WAL since it last began from its start, as of the last commit.
  std::int64_t wal_pages() const { return *wal_pages_; }
  bool in_transaction() const;
  std::int64_t changes() const;

 private:
  struct Close {
    void operator()(sqlite3* database) const;
  };
  std::unique_ptr<std::int64_t> wal_pages_ = std::make_unique<std::int64_t>(0);
  std::unique_ptr<sqlite3, Close> handle_;
  DescribeError describe_ = describe_error;
};

// A name as an SQL identifier, in double quotes.
std::string identifier(std::string_view name);

}  // namespace edgelog::sqlite
