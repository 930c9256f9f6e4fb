#include "connect/adapters/mysql/connection.h"

#include <errmsg.h>
#include <fmt/format.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>

#include "common/config/quantity.h"
#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "connect/adapters/mysql/address.h"
#include "connect/adapters/mysql/library.h"

namespace edgelog::connect::mysql {
namespace {

// Each of these has a default that the server's owner may have changed. A limit on SELECT would make a source delete
// rows, and errors are read in English. DDL waits for its lock behind long queries, and everybody else waits behind it.
// Zero dates are allowed, because the owner's table may have them; the sink itself writes none.
constexpr const char* session_sql = R"(SET NAMES utf8mb4 COLLATE utf8mb4_bin;
    SET sql_mode = 'STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION',
    @edgelog_zone = @@time_zone, lc_messages = 'en_US', autocommit = 1, completion_type = 'NO_CHAIN', unique_checks = 1,
    foreign_key_checks = 1, sql_select_limit = 18446744073709551615, sql_safe_updates = 0, sql_auto_is_null = 0,
    sql_big_selects = 1, sql_quote_show_create = 1, lock_wait_timeout = 2, innodb_lock_wait_timeout = 1,
    net_write_timeout = 600;
    SELECT @@max_allowed_packet, @@log_bin AND @@binlog_format = 'STATEMENT')";

template <class T>
void set_option(MYSQL* handle, mysql_option option, T value) {
  library().mysql_options(handle, option, &value);
}

// The first members of MARIADB_TLS in ma_tls.h.
struct TlsSession {
  void *data, *pvio, *ssl;
};

// Runs before the password is sent. OpenSSL has checked the chain against ssl-ca, and no name.
int lacks_authority(const TlsSession* tls, unsigned /*checks*/) {
  return static_cast<int>(library().ssl_get0_peer_certificate(tls->ssl) == nullptr ||
                          library().ssl_get_verify_result(tls->ssl) != 0);
}

// Version 3.3 checks the authority whenever it has ssl-ca. 3.4 does so only together with the name, or by a callback.
// False if that cannot be set.
bool check_only_authority(MYSQL* handle) {
  // MARIADB_OPT_TLS_VERIFICATION_CALLBACK, which the headers of 3.3 lack.
  constexpr auto callback_option = static_cast<mysql_option>(MARIADB_OPT_STATUS_CALLBACK + 3);
  const auto version = library().mysql_get_client_version();
  if (version < 30'400) return true;
  return version >= 30'403 && library().ssl_get_verify_result != nullptr &&
         library().ssl_get0_peer_certificate != nullptr &&
         library().mysql_optionsv(handle, callback_option, lacks_authority) == 0;
}

// Both flags are always set, because their defaults differ between the library's versions 3.3 and 3.4.
void set_tls(MYSQL* handle, const Address& address) {
  const bool checks_name =
      address.tls == Tls::verify_identity || (address.tls == Tls::verify_ca && !check_only_authority(handle));
  set_option(handle, MYSQL_OPT_SSL_ENFORCE, static_cast<my_bool>(address.tls != Tls::disabled));
  set_option(handle, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, static_cast<my_bool>(checks_name));
  if (address.tls == Tls::disabled) return;
  for (const auto& [option, file] : {std::pair{MYSQL_OPT_SSL_CA, &address.ca_file},
                                     {MYSQL_OPT_SSL_CERT, &address.certificate_file},
                                     {MYSQL_OPT_SSL_KEY, &address.key_file}})
    if (!file->empty()) library().mysql_options(handle, option, file->c_str());
}

void set_options(MYSQL* handle, const Address& address, Duration answer_timeout) {
  library().mysql_options(handle, MYSQL_SET_CHARSET_NAME, "utf8mb4");
  // The library would take "localhost" for the default socket, whatever the port is.
  set_option<unsigned>(handle, MYSQL_OPT_PROTOCOL, address.host.empty() ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP);
  set_option<my_bool>(handle, MYSQL_OPT_RECONNECT, 0);
  set_option<unsigned>(handle, MYSQL_OPT_LOCAL_INFILE, 0);  // The server could ask for any of our files.
  set_option<unsigned>(handle, MYSQL_OPT_CONNECT_TIMEOUT, 10);
  set_option(handle, MYSQL_OPT_READ_TIMEOUT, static_cast<unsigned>(to_millis(answer_timeout) / 1000));
  set_option<unsigned>(handle, MYSQL_OPT_WRITE_TIMEOUT, 600);
  set_option<std::size_t>(handle, MYSQL_OPT_MAX_ALLOWED_PACKET, std::size_t{1} << 30);
  library().mysql_optionsv(handle, MYSQL_OPT_CONNECT_ATTR_ADD, "program_name", "edgelog-connect");
  set_tls(handle, address);
}

// A server that is gone without a word is noticed after half a minute.
void keep_alive(int socket) {
  const auto set = [&](int level, int name, int value) { ::setsockopt(socket, level, name, &value, sizeof value); };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_KEEPCNT, 4);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 30'000);
}

constexpr const char* tls_remedy =
    "; add ssl-ca=FILE to the URL to trust the server's authority, with ssl-mode=VERIFY_CA if its certificate does not "
    "name the host; or opt out with ssl-mode=REQUIRED (no check of the server) or ssl-mode=DISABLED (no TLS)";

}  // namespace

void Connection::Close::operator()(st_mysql* handle) const { library().mysql_close(handle); }

Status Connection::connect() {
  disconnect();
  Status status = open();
  if (status) status = set_up_session();
  if (!status) disconnect();
  return status;
}

void Connection::disconnect() {
  handle_.reset();
  awaits_results_ = false;
}

bool Connection::is_alive() { return handle_ && await() && library().mysql_ping(handle_.get()) == 0; }

namespace {
Result<std::string> password_in(const std::string& file) {
  if (file.empty()) return std::string();
  auto password = config::read_secret(file);
  if (!password) return Error{password.error().code, fmt::format("password_file: {}", password.error().what)};
  return password;
}
}  // namespace

Status Connection::open() {
  const auto address = parse_address(settings_.url);
  if (!address) return Error{Code::invalid, "database: expected " + address.error().what};
  const auto password = TAKE(password_in(settings_.password_file));
  TRY(load_library());
  handle_.reset(library().mysql_init(nullptr));
  if (!handle_) return Error{Code::io, "database: MariaDB Connector/C cannot start"};
  set_options(handle_.get(), *address, answer_timeout_);
  // Without CLIENT_FOUND_ROWS, an UPDATE that changes nothing would look as if it had found no row.
  if (library().mysql_real_connect(handle_.get(), address->host.empty() ? "localhost" : address->host.c_str(),
                                   address->user.c_str(), password.c_str(), address->database.c_str(), address->port,
                                   address->socket.empty() ? nullptr : address->socket.c_str(),
                                   CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS) == nullptr) {
    Error error = failure();
    if (error_number_ == 0 && address->tls == Tls::verify_ca)  // The library has no message for our callback.
      error.what = "database: the server's certificate has expired, or is not from the authority in ssl-ca";
    if (error_number_ == CR_SSL_CONNECTION_ERROR && address->tls == Tls::verify_identity) error.what += tls_remedy;
    return error;
  }
  // Unless it checks the server, the library goes on without TLS where the server offers none.
  if (address->tls != Tls::disabled && library().mysql_get_ssl_cipher(handle_.get()) == nullptr)
    return Error{Code::io, "database: the server offers no TLS; give it a certificate, or set ssl-mode=DISABLED"};
  if (!address->host.empty()) keep_alive(library().mysql_get_socket(handle_.get()));
  is_mariadb_ = library().mariadb_connection(handle_.get()) != 0;
  return Ok{};
}

// READ COMMITTED locks no gaps between the owner's rows, but a binary log of statements forbids it.
Status Connection::set_up_session() {
  statement_bytes_max_ = SIZE_MAX;
  const auto server = TAKE(rows(session_sql));
  if (server.empty()) return Error{Code::io, "database: the server does not tell its max_allowed_packet"};
  statement_bytes_max_ = text::number_in<std::size_t>(server.front()[0].value_or("")) - 2;
  return run(fmt::format("SET SESSION TRANSACTION ISOLATION LEVEL {}",
                         server.front()[1] == "1" ? "REPEATABLE READ" : "READ COMMITTED"));
}

// MariaDB takes no offset above 13 hours.
const char* fix_offset_sql() {
  return R"(SET time_zone = @edgelog_zone; SET time_zone = CONCAT(IF(NOW() < UTC_TIMESTAMP(), '-', '+'),
      TIME_FORMAT(SEC_TO_TIME(LEAST(ABS(TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW())), 46800)), '%H:%i')))";
}

bool Connection::was_denied() const {
  return error_number_ == ER_TABLEACCESS_DENIED_ERROR || error_number_ == ER_COLUMNACCESS_DENIED_ERROR;
}

Error Connection::failure() {
  error_number_ = library().mysql_errno(handle_.get());
  sqlstate_ = library().mysql_sqlstate(handle_.get());
  return {Code::io, fmt::format("database: {} ({})", library().mysql_error(handle_.get()), error_number_)};
}

// Slow triggers could make a statement time out at every try. It cannot be interrupted and halved instead: MySQL limits
// only the time of SELECT, and while a trigger runs, the connection is its definer's, so KILL may be denied.
Error Connection::failure_after(Duration waited) {
  Error error = failure();
  if (waited < answer_timeout_ || error_number_ < CR_MIN_ERROR || error_number_ > CR_MAX_ERROR) return error;
  answer_timeout_ = std::min(Duration{2 * answer_timeout_.value()}, seconds(86'400));
  error.what += fmt::format("; no answer within {} s, so the next try waits {} s", to_millis(waited) / 1000,
                            to_millis(answer_timeout_) / 1000);
  return error;
}

Status Connection::send(std::string_view sql) {
  TRY(await());
  error_number_ = 0;
  sqlstate_.clear();
  matched_.clear();
  if (!handle_) return Error{Code::closed, "database: not connected"};
  // The server would answer by closing the connection, which looks like an outage.
  if (sql.size() > statement_bytes_max_) {
    error_number_ = ER_NET_PACKET_TOO_LARGE;
    return Error{Code::full,
                 fmt::format("database: a statement of {} bytes exceeds the server's max_allowed_packet", sql.size())};
  }
  if (library().mysql_send_query(handle_.get(), sql.data(), sql.size()) != 0) return failure();
  awaits_results_ = true;
  return Ok{};
}

Status Connection::read_results(const Row& row) {
  if (!awaits_results_) return Ok{};
  awaits_results_ = false;
  const Instant begin = io::boottime_now();
  int next = library().mysql_read_query_result(handle_.get()) == 0 ? 0 : 1;
  for (; next == 0; next = library().mysql_next_result(handle_.get())) {
    if (library().mysql_field_count(handle_.get()) == 0)
      matched_.push_back(library().mysql_affected_rows(handle_.get()));
    else
      TRY(read_rows(row));
  }
  return next > 0 ? Status(failure_after(io::boottime_now() - begin)) : Ok{};
}

Status Connection::read_rows(const Row& row) {
  MYSQL_RES* const result = library().mysql_use_result(handle_.get());
  if (result == nullptr) return failure();
  std::vector<Text> values(library().mysql_num_fields(result));
  Status status = Ok{};
  while (char* const* const cells = status ? library().mysql_fetch_row(result) : nullptr) {
    const auto* const sizes = library().mysql_fetch_lengths(result);
    for (std::size_t i = 0; i < values.size(); ++i)
      values[i] = cells[i] == nullptr ? Text() : std::string_view(cells[i], sizes[i]);
    if (row) status = row(values);
  }
  const bool abandoned = !status;
  if (abandoned)
    ::shutdown(library().mysql_get_socket(handle_.get()), SHUT_RDWR);  // The library would read all the other rows.
  // An answer that breaks off ends like a whole one.
  if (status && library().mysql_errno(handle_.get()) != 0) status = failure();
  library().mysql_free_result(result);
  if (abandoned) disconnect();
  return status;
}

Status Connection::stream(std::string_view sql, const Row& row) {
  TRY(send(sql));
  return read_results(row);
}

Status Connection::run(std::string_view sql) { return stream(sql, {}); }

Result<Rows> Connection::rows(std::string_view sql) {
  Rows all;
  TRY(stream(sql, [&](std::span<const Text> values) -> Status {
    auto& kept = all.emplace_back();
    for (const Text& value : values) kept.emplace_back(value);
    return Ok{};
  }));
  return all;
}

std::string quoted_name(std::string_view name) {
  std::string sql = "`";
  for (const char c : name) sql.append(c == '`' ? 2 : 1, c);
  return sql + '`';
}

std::string quoted_table(std::string_view name) {
  const std::size_t point = name.find('.');
  if (point == std::string_view::npos) return quoted_name(name);
  return quoted_name(name.substr(0, point)) + '.' + quoted_name(name.substr(point + 1));
}

// A doubled quote ends no string in any sql_mode.
void append_literal(std::string& sql, std::string_view text) {
  sql += '\'';
  std::size_t copied = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\'' && text[i] != '\\' && text[i] != '\0') continue;
    sql.append(text, copied, i - copied);
    sql += text[i] == '\'' ? "''" : text[i] == '\\' ? "\\\\" : "\\0";
    copied = i + 1;
  }
  sql.append(text, copied);
  sql += '\'';
}

std::string literal(std::string_view text) {
  std::string sql;
  append_literal(sql, text);
  return sql;
}

}  // namespace edgelog::connect::mysql
