#pragma once
// A database in an encoding such as WIN1252 stores bytes that stand for no character. PostgreSQL fails a whole query or
// replication stream when it has to send one as UTF-8. So sources read such a database's rows unconverted, and convert
// them here.
#include <string>
#include <string_view>
#include <vector>

#include "connect/adapters/postgres.h"

namespace edgelog::connect {

class CodePage {
 public:
  // Asks the server for its table, once. `database` must not be in a transaction.
  Status load(Postgres& database);
  // Whether the database has one byte per character, and some bytes without one.
  bool has_gaps() const { return has_gaps_; }
  // A byte without a character becomes 0xff, which UTF-8 never has. Only if has_gaps().
  std::string to_utf8(std::string_view text) const;

 private:
  std::string name_;                // server_encoding
  std::vector<std::string> upper_;  // the bytes from 0x80
  bool has_gaps_ = false;
};

}  // namespace edgelog::connect
