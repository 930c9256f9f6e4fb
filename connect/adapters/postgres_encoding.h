#pragma once
// A database in an encoding such as WIN1252 or EUC_JP stores codes that stand for no character. PostgreSQL fails a
// whole query or replication stream when it has to send one as UTF-8. So sources read such a database's rows
// unconverted, and convert them here.
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "connect/adapters/postgres.h"

namespace edgelog::connect {

class CodePage {
 public:
  // Asks the server for its table, once. `database` must not be in a transaction.
  Status load(Postgres& database);
  // Whether the database has codes without a character.
  bool has_gaps() const { return has_gaps_; }
  // A code without a character becomes 0xff, which UTF-8 never has. Only if has_gaps().
  std::string to_utf8(std::string_view text) const;

 private:
  Status load_bytes(Postgres& database);
  Status load_euc(Postgres& database, std::string_view name);

  std::string name_;                                           // server_encoding
  int encoding_ = 0;                                           // libpq's number for it
  std::unordered_map<std::uint32_t, std::string> characters_;  // above ASCII, by their bytes
  bool has_gaps_ = false;
};

}  // namespace edgelog::connect
