#pragma once
// Times the store's commit rounds: how slow the disk is, and whether it hangs. Shard thread only.
#include <algorithm>
#include <array>
#include <memory>

#include "cloud-broker/partition/store.h"
#include "common/port/timer.h"

namespace edgelog::broker::cluster {

class DiskWatch {
 public:
  DiskWatch(Store& store, const Timer& timer) : store_(store), timer_(timer) {}

  void check();  // after writes, and at least twice a second
  // The shorter of the last two waits, so that one hang does not pass for a slow disk.
  Duration sync_time() const { return std::min(waits_[0], waits_[1]); }
  bool hangs() const;
  std::string problem() const;  // for /readyz; empty unless it hangs

 private:
  Store& store_;
  const Timer& timer_;
  Instant waits_since_ = never;  // for a round to begin or end
  std::uint64_t rounds_ = 0;
  std::array<Duration, 2> waits_{};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
