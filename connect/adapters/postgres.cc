#include "connect/adapters/postgres.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/config/quantity.h"

namespace edgelog::connect {
namespace {

std::string one_line(std::string text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.pop_back();
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text;
}

std::string enclosed(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

std::vector<const char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<const char*> pointers;
  for (const std::string& text : texts) pointers.push_back(text.c_str());
  return pointers;
}

TextRows texts_of(const PGresult* result) {
  TextRows rows;
  for (int row = 0; row < PQntuples(result); ++row) {
    rows.emplace_back();
    for (int column = 0; column < PQnfields(result); ++column)
      rows.back().emplace_back(PQgetvalue(result, row, column));
  }
  return rows;
}

std::string error_field(const PGresult* result, int field) {
  const char* text = PQresultErrorField(result, field);
  return text == nullptr ? "" : text;
}

// The owner may still create the partition, but hardly one for NULL or for the time of a clock that was never set.
Outcome classify_missing_partition(const PGresult* result, const std::string& reason) {
  const std::string detail = error_field(result, PG_DIAG_MESSAGE_DETAIL);
  const bool stray = detail.find(") = (null)") != std::string::npos || detail.find(") = (1970-") != std::string::npos;
  return {WriteStatus::rejected, fmt::format("{}: {} Create that partition, or a DEFAULT one", reason, detail),
          stray ? Blame::either : Blame::table};
}

}  // namespace

std::string_view sqlstate(const PGresult* result) {
  const char* code = PQresultErrorField(result, PG_DIAG_SQLSTATE);
  return code == nullptr ? "" : code;
}

std::string base_type_sql(std::string_view oid, std::string_view modifier) {
  return fmt::format(R"(LATERAL (
      WITH RECURSIVE chain(oid, modifier, depth) AS (
        SELECT {}, {}, 0 UNION ALL
        SELECT d.typbasetype, d.typtypmod, depth + 1 FROM chain JOIN pg_type d USING (oid) WHERE d.typtype = 'd')
      SELECT oid, modifier FROM chain ORDER BY depth DESC LIMIT 1) base)",
                     oid, modifier);
}

Status Postgres::connect(bool replication) {
  if (connection_ && PQstatus(connection_.get()) == CONNECTION_OK) return Ok{};
  std::string password;
  if (!settings_.password_file.empty()) {
    auto secret = config::read_secret(settings_.password_file);
    if (!secret) return Error{secret.error().code, fmt::format("password_file: {}", secret.error().what)};
    password = std::move(*secret);
  }
  // What stands before dbname are defaults, which the URL beats; what stands behind it beats the URL. A peer that is
  // gone without a word is noticed after half a minute.
  const std::array keys{"connect_timeout",
                        "fallback_application_name",
                        "keepalives_idle",
                        "keepalives_interval",
                        "keepalives_count",
                        "tcp_user_timeout",
                        "dbname",
                        "client_encoding",
                        password.empty() ? static_cast<const char*>(nullptr) : "password",
                        static_cast<const char*>(nullptr)};
  const std::array values{"10",
                          "edgelog-connect",
                          "10",
                          "5",
                          "4",
                          "30000",
                          settings_.url.c_str(),
                          "UTF8",
                          password.c_str(),
                          static_cast<const char*>(nullptr)};
  std::vector<const char*> all_keys(keys.begin(), keys.end()), all_values(values.begin(), values.end());
  if (replication) {
    all_keys.insert(all_keys.begin() + 8, "replication");
    all_values.insert(all_values.begin() + 8, "database");
  }
  statements_.clear();
  connection_.reset(PQconnectdbParams(all_keys.data(), all_values.data(), 1));
  if (PQstatus(connection_.get()) != CONNECTION_OK) {
    const std::string why = one_line(PQerrorMessage(connection_.get()));
    connection_.reset();
    return Error{Code::io, fmt::format("database: {}", why)};
  }
  PQsetNoticeProcessor(connection_.get(), [](void*, const char*) {}, nullptr);
  // Times without a zone are UTC; no wait for a lock is unlimited. Above READ COMMITTED, a table that was
  // rewritten during such a wait looks empty.
  auto set =
      run("SET TimeZone = 'UTC'; SET DateStyle = 'ISO, YMD'; SET IntervalStyle = 'postgres'; "
          "SET statement_timeout = '60s'; SET lock_timeout = '30s'; SET extra_float_digits = 1; "
          "SET array_nulls = on; SET bytea_output = hex; SET xmloption = content; "
          "SET standard_conforming_strings = on; SET jit = off; SET default_transaction_isolation = 'read committed'");
  const char* encoding = PQparameterStatus(get(), "server_encoding");
  if (set && settings_.checks_utf8 && encoding != nullptr && std::string_view(encoding) == "SQL_ASCII")
    set = run("SET client_encoding = SQL_ASCII");
  // Lets the server notice a killed worker during a long statement, and release its locks. Needs version 14 on Unix.
  if (set && PQserverVersion(get()) >= 140000) static_cast<void>(run("SET client_connection_check_interval = '1s'"));
  if (set) return Ok{};
  connection_.reset();
  return std::move(set).error();
}

std::string Postgres::message(const PGresult* result) const {
  const char* primary = result == nullptr ? nullptr : PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
  const char* state = result == nullptr ? nullptr : PQresultErrorField(result, PG_DIAG_SQLSTATE);
  if (primary == nullptr)
    return connection_ ? one_line(PQerrorMessage(connection_.get())) : std::string("not connected");
  return fmt::format("{} ({})", one_line(primary), state == nullptr ? "no SQLSTATE" : state);
}

Error Postgres::failed(const std::string& what, const PGresult* result) const {
  const std::string_view state = sqlstate(result);
  const Code code = state == "55P03" ? Code::locked : state == "42P01" || state == "42703" ? Code::invalid : Code::io;
  // The beginning of a script would not tell which statement failed.
  if (what.find(';') != std::string::npos) return Error{code, "database: " + message(result)};
  return Error{code, fmt::format("database: {}: {}",
                                 one_line(what.substr(0, std::min<std::size_t>(what.find('"'), 60))), message(result))};
}

Result<PostgresResult> Postgres::run(const std::string& sql, std::string* state) {
  if (!connection_) return Error{Code::closed, "database: not connected"};
  PostgresResult result(PQexec(connection_.get(), sql.c_str()));
  const auto status = PQresultStatus(result.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK || status == PGRES_COPY_BOTH) return result;
  const char* code = PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
  if (state != nullptr && code != nullptr) *state = code;
  return failed(sql, result.get());
}

Result<PostgresResult> Postgres::run(const std::string& sql, const std::vector<std::string>& parameters) {
  if (!connection_) return Error{Code::closed, "database: not connected"};
  const auto values = pointers_to(parameters);
  PostgresResult result(PQexecParams(connection_.get(), sql.c_str(), static_cast<int>(values.size()), nullptr,
                                     values.data(), nullptr, nullptr, 0));
  const auto status = PQresultStatus(result.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) return result;
  return failed(sql, result.get());
}

Result<TextRows> Postgres::rows(const std::string& sql, const std::vector<std::string>& parameters) {
  const auto result = TAKE(run(sql, parameters));
  return texts_of(result.get());
}

Result<std::string> Postgres::value(const std::string& sql, const std::vector<std::string>& parameters) {
  const auto found = TAKE(rows(sql, parameters));
  return found.empty() ? std::string() : found.front().front();
}

Result<TextRows> Postgres::prepared(const std::string& sql, const std::vector<std::string>& parameters) {
  if (!statements_.contains(sql)) {
    const std::string name = fmt::format("edgelog_{}", statements_.size());
    const PostgresResult result(PQprepare(get(), name.c_str(), sql.c_str(), 0, nullptr));
    if (PQresultStatus(result.get()) != PGRES_COMMAND_OK) return failed(sql, result.get());
    statements_[sql] = name;
  }
  const auto values = pointers_to(parameters);
  const PostgresResult result(PQexecPrepared(get(), statements_[sql].c_str(), static_cast<int>(values.size()),
                                             values.data(), nullptr, nullptr, 0));
  if (PQresultStatus(result.get()) != PGRES_TUPLES_OK) return failed(sql, result.get());
  return texts_of(result.get());
}

Outcome Postgres::classify_error(const PGresult* result) const {
  Outcome outcome = classify(result);
  outcome.sqlstate = sqlstate(result);
  return outcome;
}

// SQLSTATE classes: https://www.postgresql.org/docs/current/errcodes-appendix.html
Outcome Postgres::classify(const PGresult* result) const {
  const std::string_view state = sqlstate(result);
  const auto is = [&](std::initializer_list<std::string_view> any) {
    return std::any_of(any.begin(), any.end(), [&](std::string_view start) { return state.starts_with(start); });
  };
  const std::string reason = "database: " + message(result);
  // Undefined table or column: somebody changed the table.
  if (is({"42P01", "42703"})) return {WriteStatus::changed, reason};
  // The server cannot do it now, or a sequence is exhausted.
  if (is({"08", "40", "53", "55", "57", "58", "2200H"})) return {WriteStatus::failed, reason};
  // A trigger may raise any SQLSTATE, and row-level security uses that of a missing privilege.
  const std::string origin = error_field(result, PG_DIAG_SOURCE_FUNCTION);
  if (origin == "exec_stmt_raise" || origin == "ExecWithCheckOptions")
    return {WriteStatus::rejected, reason, Blame::either};
  const std::string constraint = error_field(result, PG_DIAG_CONSTRAINT_NAME);
  if (state == "23514" && constraint.empty()) return classify_missing_partition(result, reason);
  // A statement in a trigger may fail whatever the row is.
  if (is({"21", "22", "23", "54"}) && error_field(result, PG_DIAG_CONTEXT).find("PL/pgSQL") != std::string::npos)
    return {WriteStatus::rejected, reason, Blame::either};
  // Data exceptions, limits of a row, duplicates, and two spellings of one key in a statement.
  if (is({"22", "54", "23505", "23P01", "21000"})) return {WriteStatus::rejected, reason, Blame::record, constraint};
  const std::string domain = error_field(result, PG_DIAG_DATATYPE_NAME);
  if (state == "23502" && domain.empty())
    return {WriteStatus::rejected, reason, Blame::either, "", {error_field(result, PG_DIAG_COLUMN_NAME)}};
  if (is({"23502", "23514"}))
    return {WriteStatus::rejected, reason, Blame::either, domain.empty() ? constraint : domain};
  // Types such as tsvector and hstore report bad input as a syntax or internal error.
  if (is({"23", "P0", "42601", "XX000"})) return {WriteStatus::rejected, reason, Blame::either};
  return {WriteStatus::failed, reason};
}

std::string Postgres::quoted(std::string_view name) const { return enclosed(name, '"'); }

std::string Postgres::quoted_table(std::string_view name) const {
  const std::size_t point = name.find('.');
  if (point == std::string_view::npos) return quoted(name);
  return quoted(name.substr(0, point)) + "." + quoted(name.substr(point + 1));
}

// connect() sets standard_conforming_strings: a backslash is a character.
std::string Postgres::literal(std::string_view text) const { return enclosed(text, '\''); }

}  // namespace edgelog::connect
