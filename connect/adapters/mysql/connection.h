#pragma once
// A connection to MySQL or MariaDB through MariaDB Connector/C. Its session is the same whatever the server's defaults
// are: strict and in utf8mb4. It keeps the server's time zone. It never reconnects by itself. One thread.
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

struct st_mysql;

namespace edgelog::connect::mysql {

struct Settings {
  std::string url;            // see address.h
  std::string password_file;  // read at each connection, so that a password can change
};

using Text = std::optional<std::string_view>;  // nothing: NULL
using Rows = std::vector<std::vector<std::optional<std::string>>>;

class Connection {
 public:
  explicit Connection(Settings settings) : settings_(std::move(settings)) {}

  // Replaces any connection that is open.
  Status connect();
  void disconnect();
  // Asks the server.
  bool is_alive();
  bool is_mariadb() const { return is_mariadb_; }
  st_mysql* handle() const { return handle_.get(); }
  std::size_t statement_bytes_max() const { return statement_bytes_max_; }

  // Each takes one or more statements, and stops at the first that fails. An error has the server's message.
  Status run(std::string_view sql);
  Result<Rows> rows(std::string_view sql);
  // Passes each row as it arrives. An error from `row` ends it, and closes the connection.
  using Row = std::function<Status(std::span<const Text>)>;
  Status stream(std::string_view sql, const Row& row);
  // Returns while the server still works. The next call of any kind first waits, and returns the error if it failed.
  Status send(std::string_view sql);
  Status await() { return read_results({}); }

  // How many rows each statement of the last call has matched, whether it has changed them or not.
  const std::vector<std::uint64_t>& matched() const { return matched_; }
  // The server's or the library's number for the last error.
  unsigned error_number() const { return error_number_; }
  // Whether that error was a missing right on a table or a column.
  bool was_denied() const;
  const std::string& sqlstate() const { return sqlstate_; }

 private:
  struct Close {
    void operator()(st_mysql* handle) const;
  };
  Status open();
  Status set_up_session();
  Status read_results(const Row& row);
  Status read_rows(const Row& row);
  Error failure();
  Error failure_after(Duration waited);

  Settings settings_;
  std::unique_ptr<st_mysql, Close> handle_;
  std::vector<std::uint64_t> matched_;
  std::size_t statement_bytes_max_ = 0;
  Duration answer_timeout_ = seconds(600);
  unsigned error_number_ = 0;
  std::string sqlstate_;
  bool is_mariadb_ = false, awaits_results_ = false;
};

// SQL that sets the session's zone to the offset that the server's zone has now. NOW() is then the owner's, and no
// local time occurs twice.
const char* fix_offset_sql();

std::string quoted_name(std::string_view name);
// A table of the connection's database, or DATABASE.TABLE.
std::string quoted_table(std::string_view name);
// `text` must be UTF-8.
void append_literal(std::string& sql, std::string_view text);
std::string literal(std::string_view text);

}  // namespace edgelog::connect::mysql
