#pragma once
// The file `clock` of a data directory (docs/internals/formats.md). Shard thread only.
#include <memory>
#include <optional>

#include "cloud-broker/cluster/clock_guard.h"
#include "common/port/disk.h"

namespace edgelog::broker::cluster {

class ClockFile {
 public:
  explicit ClockFile(port::Disk& disk) : disk_(disk) {}

  // Nothing: there is no file.
  Result<std::optional<ClockHistory>> load();
  // In the background. A failure is logged and does no harm: an older file makes the next start count less time.
  void store(const ClockHistory& history);
  // For a directory that no broker runs on.
  Status store_now(const ClockHistory& history);

 private:
  void write_next();
  void finish(const Status& written);

  port::Disk& disk_;
  std::optional<ClockHistory> next_;
  bool writing_ = false, failing_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
