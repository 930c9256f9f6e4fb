#pragma once
// The URL of a MySQL or MariaDB database: mysql://USER@HOST:PORT/DATABASE?ssl-mode=REQUIRED. Pure.
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::connect::mysql {

enum class Tls : unsigned char { disabled, required, verify_ca, verify_identity };

struct Address {
  std::string user, database;
  std::string host;  // empty: a Unix socket
  std::uint16_t port = 3306;
  std::string socket;  // empty: the library's default
  Tls tls = Tls::verify_identity;
  std::string ca_file, certificate_file, key_file;
};

// TLS checks the server, unless that is on this machine or the URL has another ssl-mode. An error says what was
// expected. It quotes nothing of the URL, in which a mistake may have put a password.
Result<Address> parse_address(std::string_view url);

}  // namespace edgelog::connect::mysql
