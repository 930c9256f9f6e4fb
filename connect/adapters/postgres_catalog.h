#pragma once
// Reads a source's table from PostgreSQL's catalog. Changes nothing.
#include <string>
#include <vector>

#include "connect/adapters/postgres.h"
#include "connect/core/table_shape.h"

namespace edgelog::connect {

struct FollowedTable {
  std::string table, key, topic;  // as in the source's settings
  std::string publication;
};

// One cheap statement that takes no lock on the table.
Result<Fingerprint> read_fingerprint(Postgres& database, const FollowedTable& followed);
// The table, then its descendants. Code::invalid if it does not exist.
Result<std::vector<Member>> read_members(Postgres& database, const std::string& table);
// Fills in `key` and `unique`.
Status read_key(Postgres& database, const FollowedTable& followed, TableShape& shape);
// Code::invalid if reading the table gives other rows than its changes do: a hypertable, or row-level security.
Status check_ordinary(Postgres& database, const Member& table);
// Sets Member::rejoined.
Status read_rejoined(Postgres& database, const FollowedTable& followed, TableShape& shape);

}  // namespace edgelog::connect
