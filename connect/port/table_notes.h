#pragma once
// Keeps a sink's notes of the tables that it writes.
#include "connect/core/written_table.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

// As TableStore::describe(), but it first notes that a table has vanished, which a new one of its name would hide, and
// then the table with its columns. `topics` are those whose rows it may get.
Result<Description> describe_and_note(TableStore& store, const std::string& table, NewTable shape,
                                      const std::vector<std::string>& topics);

}  // namespace edgelog::connect
