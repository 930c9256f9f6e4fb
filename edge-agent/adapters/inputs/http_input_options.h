#pragma once
// The settings of an input of the kind "http".
#include <string>

#include "common/config/table.h"
#include "common/http/server.h"

namespace edgelog::agent {

struct HttpInputOptions {
  std::string host;
  std::uint16_t port = 0;
  http::Login login;
  std::string certificate_file, key_file;
  std::size_t body_bytes_max = 16 << 20;
  bool keep_files = false;  // of a multipart body
  bool keep_query = false;  // beside a body
  bool accept_get = false;
  bool anonymous = false;  // Its owner wants it open beyond loopback without a login.
};

// `login`: user and password, which every kind of input reads alike. Mistakes go to the table.
HttpInputOptions read_http_options(const config::Table& table, http::Login login);

}  // namespace edgelog::agent
