#pragma once
// The bytes of a database's file, past its WAL and its cache. They go through SQLite's own descriptor, since closing a
// second one would release its locks. sqlite.cc implements this.
#include <cstdint>

#include "common/base/bytes.h"
#include "edge-agent/adapters/log/sqlite.h"

namespace edgelog::agent {

// What lies beyond the end reads as zeros.
Status read_main_file(Database& database, MutableBytes into, std::int64_t at);
Status write_main_file(Database& database, Bytes bytes, std::int64_t at);
Status sync_main_file(Database& database);

}  // namespace edgelog::agent
