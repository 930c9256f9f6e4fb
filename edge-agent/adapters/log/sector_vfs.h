#pragma once
// A VFS of SQLite that writes less for a lone commit (docs/internals/decisions/agent-log.md). The kernel's page cache
// writes whole blocks of 4 KiB, so a commit of 2 KB costs one or two of them, and a WAL that grows costs blocks of
// metadata too. This VFS fills the beginning of the WAL with zeros once, and writes a lone commit in sectors, past the
// cache. Other commits, and all where the file system has no direct I/O in sectors, go through the cache in writes of
// up to 15 KiB. The file's bytes and its syncs stay those of SQLite.
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/base/time.h"

namespace edgelog::agent {

inline constexpr std::int64_t prepared_wal_bytes = 288 << 10;  // all that small rounds use between two checkpoints

// A second way into an open WAL, past the cache and in whole sectors. Only a sync of the WAL makes its writes durable.
class DirectFile {
 public:
  virtual ~DirectFile() = default;
  virtual bool usable() const = 0;
  virtual bool has_room_to_spare() const = 0;
  // False if not all bytes were read or written.
  virtual bool read(MutableBytes into, std::int64_t at) = 0;
  virtual bool write(Bytes bytes, std::int64_t at) = 0;
};

// The VFS, registered under `name` for as long as it lives. It lies over another VFS, so that tests can cut the power.
class SectorVfs {
 public:
  using OpenDirect = std::function<std::unique_ptr<DirectFile>(const char* path)>;

  SectorVfs(std::string name, const char* below, OpenDirect open_direct, Duration lone_after);
  ~SectorVfs();

  struct Layer;

 private:
  std::unique_ptr<Layer> layer_;
};

// Returns the name of the one over real files. A commit is lone if the WAL was idle for 100 ms, so a busy log does not
// pay for direct I/O with its speed.
const char* sector_vfs();
std::unique_ptr<DirectFile> open_direct_file(const char* path);

}  // namespace edgelog::agent
