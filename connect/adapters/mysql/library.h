#pragma once
// MariaDB Connector/C, which is loaded when a connector first needs it. Debian's package of it takes /etc/mysql/my.cnf
// from any other MySQL on the machine, so no package of ours may depend on it. Any thread.
#include <mysql.h>

#include "common/base/result.h"

namespace edgelog::connect::mysql {

struct Library {
  decltype(&::mariadb_connection) mariadb_connection;
  decltype(&::mariadb_get_infov) mariadb_get_infov;
  decltype(&::mysql_affected_rows) mysql_affected_rows;
  decltype(&::mysql_close) mysql_close;
  decltype(&::mysql_errno) mysql_errno;
  decltype(&::mysql_error) mysql_error;
  decltype(&::mysql_fetch_lengths) mysql_fetch_lengths;
  decltype(&::mysql_fetch_row) mysql_fetch_row;
  decltype(&::mysql_field_count) mysql_field_count;
  decltype(&::mysql_free_result) mysql_free_result;
  decltype(&::mysql_get_client_version) mysql_get_client_version;
  decltype(&::mysql_get_socket) mysql_get_socket;
  decltype(&::mysql_get_ssl_cipher) mysql_get_ssl_cipher;
  decltype(&::mysql_init) mysql_init;
  decltype(&::mysql_next_result) mysql_next_result;
  decltype(&::mysql_num_fields) mysql_num_fields;
  decltype(&::mysql_options) mysql_options;
  decltype(&::mysql_optionsv) mysql_optionsv;
  decltype(&::mysql_ping) mysql_ping;
  decltype(&::mysql_read_query_result) mysql_read_query_result;
  decltype(&::mysql_real_connect) mysql_real_connect;
  decltype(&::mysql_send_query) mysql_send_query;
  decltype(&::mysql_server_init) mysql_server_init;
  decltype(&::mysql_sqlstate) mysql_sqlstate;
  decltype(&::mysql_stmt_attr_set) mysql_stmt_attr_set;
  decltype(&::mysql_stmt_bind_param) mysql_stmt_bind_param;
  decltype(&::mysql_stmt_close) mysql_stmt_close;
  decltype(&::mysql_stmt_error) mysql_stmt_error;
  decltype(&::mysql_stmt_execute) mysql_stmt_execute;
  decltype(&::mysql_stmt_init) mysql_stmt_init;
  decltype(&::mysql_stmt_prepare) mysql_stmt_prepare;
  decltype(&::mysql_use_result) mysql_use_result;
  // Of the OpenSSL that it is linked with. Null if it uses another library for TLS.
  long (*ssl_get_verify_result)(const void* ssl) = nullptr;  // NOLINT(google-runtime-int)
  void* (*ssl_get0_peer_certificate)(const void* ssl) = nullptr;
};

// After an error it may be called again, since the library may have been installed meanwhile.
Status load_library();
// Only after load_library() has succeeded.
const Library& library();

}  // namespace edgelog::connect::mysql
