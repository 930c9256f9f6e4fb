#pragma once
// A VFS of SQLite that writes less for a lone commit (docs/decisions/0088). The kernel's page cache writes whole blocks
// of 4 KiB, so a commit of 2 KB costs one or two of them, and a WAL that grows costs blocks of metadata too. This VFS
// fills the beginning of the WAL with zeros once, and writes a lone commit in sectors, past the cache. The file's bytes
// and its syncs stay those of SQLite. Where the file system has no direct I/O in sectors, it changes nothing.
#include <cstdint>

#include "common/base/time.h"

namespace edgelog::agent {

inline constexpr std::int64_t prepared_wal_bytes = 288 << 10;  // all that small rounds use between two checkpoints

// Registers it on the first call, and returns its name. In files that are opened from now on, a commit is lone if the
// WAL was idle for `lone_after`; so a busy log does not pay for direct I/O with its speed.
const char* sector_vfs(Duration lone_after = milliseconds(250));

}  // namespace edgelog::agent
