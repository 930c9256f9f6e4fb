#pragma once
// The file `started`, by which a data directory notices that it is a copy: docs/internals/formats.md, "Broker's data
// directory".
#include <optional>
#include <string>

#include "cloud-broker/partition/store.h"

namespace edgelog::broker {

struct StartRecord {
  WallMillis at{0};
  std::string birthmark;
  std::optional<Restore> last_restore;
  std::optional<Rewind> rewind = {};

  // A command has prepared the directory, which has not been started since.
  bool is_marked_as_restored() const;
};

// Nothing if an earlier version wrote the directory. A damaged file has a birthmark that matches no directory.
std::optional<StartRecord> read_start_record(port::Disk& disk);
// Waits for the disk.
Status write_start_record(port::Disk& disk, const StartRecord& record);
// Makes the next start count as one after a restore. `in_use_until` is when the original was last known to run.
Status mark_as_restored(port::Disk& disk, WallMillis in_use_until = WallMillis{0}, std::optional<Rewind> rewind = {});

}  // namespace edgelog::broker
