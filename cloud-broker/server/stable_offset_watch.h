#pragma once
// Finds the partitions led here whose last stable offset stands still. Coordinators cannot report a transaction that
// they have lost, or while they have no leader. Shard thread only.
#include <map>
#include <string>
#include <vector>

#include "cloud-broker/server/world.h"

namespace edgelog::broker {

class StableOffsetWatch {
 public:
  explicit StableOffsetWatch(World& world) : world_(world) {}

  void end_of_turn(Instant now);
  Instant deadline() const { return blocked_.empty() ? never : scan_at_; }
  // Some of the transactions that have outlived the longest timeout, each with its remedy.
  const std::vector<std::string>& hanging() const { return hanging_; }

 private:
  struct Blocked {
    Offset at;
    Instant since;
  };

  void scan(Instant now);
  void report(Instant now);

  World& world_;
  std::map<PartitionId, Blocked> blocked_;
  std::vector<std::string> hanging_;
  Instant scan_at_{};
};

}  // namespace edgelog::broker
