#pragma once
// What a power cut may leave of a log: a database file that is empty or gone beside a WAL that holds every event.
// SQLite takes that for a new database and deletes the WAL, so both functions are called before SQLite opens the log.
// Not for two threads at once.
#include <string>

#include "common/base/result.h"

namespace edgelog::agent {

// Gives an empty or missing database one page of zeros where a WAL lies beside it: SQLite then reads the WAL. If that
// has too little, the log is damaged, and not new.
Status keep_wal_of_empty_log(const std::string& path);

// A log was made here before: its reserve is there, which is written only once a log is durable, and never removed
// without a damage mark.
bool was_log_made(const std::string& reserve_path);

}  // namespace edgelog::agent
