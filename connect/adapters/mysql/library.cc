#include "connect/adapters/mysql/library.h"

#include <dlfcn.h>
#include <fmt/format.h>

#include <mutex>
#include <string>

namespace edgelog::connect::mysql {
namespace {

// Converts to a pointer to any function, and notes a name that the library lacks.
struct Symbol {
  void* handle;
  const char* name;
  std::string& missing;

  template <class Function>
  operator Function*() const {  // NOLINT(google-explicit-constructor): the member that it initialises gives the type
    void* const found = ::dlsym(handle, name);
    if (found == nullptr) missing = name;
    return reinterpret_cast<Function*>(found);
  }
};

Library functions_of(void* handle, std::string& missing) {
  std::string ignored;
  const auto find = [&](const char* name) { return Symbol{handle, name, missing}; };
  const auto find_optional = [&](const char* name) { return Symbol{handle, name, ignored}; };
  return {
      .mariadb_connection = find("mariadb_connection"),
      .mariadb_get_infov = find("mariadb_get_infov"),
      .mysql_affected_rows = find("mysql_affected_rows"),
      .mysql_close = find("mysql_close"),
      .mysql_errno = find("mysql_errno"),
      .mysql_error = find("mysql_error"),
      .mysql_fetch_lengths = find("mysql_fetch_lengths"),
      .mysql_fetch_row = find("mysql_fetch_row"),
      .mysql_field_count = find("mysql_field_count"),
      .mysql_free_result = find("mysql_free_result"),
      .mysql_get_client_version = find("mysql_get_client_version"),
      .mysql_get_socket = find("mysql_get_socket"),
      .mysql_get_ssl_cipher = find("mysql_get_ssl_cipher"),
      .mysql_init = find("mysql_init"),
      .mysql_next_result = find("mysql_next_result"),
      .mysql_num_fields = find("mysql_num_fields"),
      .mysql_options = find("mysql_options"),
      .mysql_optionsv = find("mysql_optionsv"),
      .mysql_ping = find("mysql_ping"),
      .mysql_read_query_result = find("mysql_read_query_result"),
      .mysql_real_connect = find("mysql_real_connect"),
      .mysql_send_query = find("mysql_send_query"),
      .mysql_server_init = find("mysql_server_init"),
      .mysql_sqlstate = find("mysql_sqlstate"),
      .mysql_stmt_attr_set = find("mysql_stmt_attr_set"),
      .mysql_stmt_bind_param = find("mysql_stmt_bind_param"),
      .mysql_stmt_close = find("mysql_stmt_close"),
      .mysql_stmt_error = find("mysql_stmt_error"),
      .mysql_stmt_execute = find("mysql_stmt_execute"),
      .mysql_stmt_init = find("mysql_stmt_init"),
      .mysql_stmt_prepare = find("mysql_stmt_prepare"),
      .mysql_use_result = find("mysql_use_result"),
      .ssl_get_verify_result = find_optional("SSL_get_verify_result"),
      .ssl_get0_peer_certificate = find_optional("SSL_get0_peer_certificate"),
  };
}

Library& loaded_library() {
  static Library loaded{};
  return loaded;
}

}  // namespace

Status load_library() {
  static std::mutex mutex;
  const std::scoped_lock lock(mutex);
  if (loaded_library().mysql_init != nullptr) return Ok{};
  void* const handle = ::dlopen("libmariadb.so.3", RTLD_NOW);
  if (handle == nullptr)
    return Error{Code::io,
                 "database: MySQL and MariaDB need the package libmariadb3; install it, but on a machine with Oracle's "
                 "or Percona's MySQL read mysql.md in the manual first"};
  std::string missing;
  const Library found = functions_of(handle, missing);
  if (!missing.empty())
    return Error{Code::io, fmt::format("database: libmariadb.so.3 lacks {}; install version 3.3 or later", missing)};
  if (found.mysql_server_init(0, nullptr, nullptr) != 0)
    return Error{Code::io, "database: MariaDB Connector/C cannot start"};
  loaded_library() = found;
  return Ok{};
}

const Library& library() { return loaded_library(); }

}  // namespace edgelog::connect::mysql
