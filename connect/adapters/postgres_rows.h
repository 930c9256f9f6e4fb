#pragma once
// The statements that write a sink's rows, within the caller's transaction.
#include <string>

#include "connect/adapters/postgres.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

// All slices, in their order. Without `may_copy` it uses INSERT only.
Outcome append_rows(Postgres& database, const Write& write, const std::string& key, bool may_copy);
Outcome upsert_rows(Postgres& database, const Write& write, const std::string& key);
Outcome delete_rows(Postgres& database, const Write& write, const std::string& key);
// Deletes Write::replaced.
Outcome delete_replaced(Postgres& database, const Write& write, const std::string& key);
// After delete_rows() and upsert_rows(): rejects the write if a key that should be gone has a row. Row-level security
// skips a DELETE without an error, and "01" and "1" can be one key.
Outcome check_deleted(Postgres& database, const Write& write, const std::string& key, bool row_security);

}  // namespace edgelog::connect
