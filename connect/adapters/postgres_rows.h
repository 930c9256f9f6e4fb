#pragma once
// The statements that write a sink's rows, within the caller's transaction.
#include <string>

#include "connect/adapters/postgres.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

// In the order of the sheet.
Outcome append_rows(Postgres& database, const Write& write);
Outcome upsert_rows(Postgres& database, const Write& write, const std::string& key);
Outcome delete_rows(Postgres& database, const Write& write, const std::string& key);

}  // namespace edgelog::connect
