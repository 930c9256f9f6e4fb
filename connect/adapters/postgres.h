#pragma once
// A connection to PostgreSQL: libpq's objects with owners, and what its errors mean. One thread.
#include <libpq-fe.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

struct PostgresSettings {
  std::string url;            // postgresql://user@host/database?sslmode=...
  std::string password_file;  // read at each connection, so that a password can change
  bool checks_utf8 = false;   // the caller does, so that one bad byte in a SQL_ASCII database fails only its row
};

struct ClearResult {
  void operator()(PGresult* result) const { PQclear(result); }
};
using PostgresResult = std::unique_ptr<PGresult, ClearResult>;

using TextRows = std::vector<std::vector<std::string>>;  // NULL is empty

// Empty if the server did not answer.
std::string_view sqlstate(const PGresult* result);

// SQL for a FROM list: "base" has the `oid` and `modifier` of a type without its domains.
std::string base_type_sql(std::string_view oid, std::string_view modifier);

class Postgres {
 public:
  explicit Postgres(PostgresSettings settings) : settings_(std::move(settings)) {}

  // Opens a connection unless one is open. `replication`: speaks the replication protocol.
  Status connect(bool replication = false);
  void disconnect() { connection_.reset(); }
  PGconn* get() const { return connection_.get(); }

  // The last result of one or more statements; an error has the database's message. `state` gets the SQLSTATE.
  // Code::locked: a lock timeout. Code::invalid: a missing table or column.
  Result<PostgresResult> run(const std::string& sql, std::string* state = nullptr);
  Result<PostgresResult> run(const std::string& sql, const std::vector<std::string>& parameters);
  Result<TextRows> rows(const std::string& sql, const std::vector<std::string>& parameters = {});
  // The first field of the first row; empty if there is none.
  Result<std::string> value(const std::string& sql, const std::vector<std::string>& parameters = {});
  // As rows(), for a fixed statement that runs often: the server plans it once per connection.
  Result<TextRows> prepared(const std::string& sql, const std::vector<std::string>& parameters);
  // What went wrong with `result`, or with the connection, as far as a sink has to know.
  Outcome classify_error(const PGresult* result) const;
  std::string message(const PGresult* result) const;

  // "name" and "schema"."name"; a name without a point is looked up in the search path.
  std::string quoted_table(std::string_view name) const;
  std::string quoted(std::string_view name) const;
  // For settings and our own texts. Values of rows and records are always parameters.
  std::string literal(std::string_view text) const;

 private:
  struct Finish {
    void operator()(PGconn* connection) const { PQfinish(connection); }
  };
  Outcome classify(const PGresult* result) const;
  Error failed(const std::string& what, const PGresult* result) const;

  PostgresSettings settings_;
  std::map<std::string, std::string> statements_;  // prepared: SQL and name
  std::unique_ptr<PGconn, Finish> connection_;
};

}  // namespace edgelog::connect
