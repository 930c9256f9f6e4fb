#pragma once
// What the agent's log adds to SQLite: row checksums, and errors that tell damage from a full disk.
#include <string>

#include "common/sqlite/database.h"

namespace edgelog::agent {

using sqlite::Database;
using sqlite::Statement;

// `vfs`: a registered SQLite VFS, empty for the system's. Creates the file if `create`. SQL has row_crc(value...),
// the CRC-32C of integers (64 bits, big-endian), texts and blobs (length as an integer, then the bytes), each after
// a byte with SQLite's number of its type.
Result<Database> open_log_database(const std::string& path, bool create, const std::string& vfs = {});

// Once per process, before the first open: memory limits, no allocation statistics.
void configure_sqlite();

}  // namespace edgelog::agent
