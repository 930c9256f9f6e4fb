#pragma once
// Counts the events in the bucket that are past their retention, and stay because some time did not count: a long
// stop, a restore or a jump of the clock. Shard thread only.
#include <map>

#include "cloud-broker/tier/drivers/environment.h"

namespace edgelog::broker::tier {

class Overdue {
 public:
  explicit Overdue(Environment& environment) : environment_(environment) {}
  void tick();
  // Of a partition that is led here. Until its manifest has been read, this counts only the oldest object.
  std::int64_t events(const PartitionId& partition) const;

 private:
  struct Counted {
    Offset end{0};
    Instant again_at{};
  };
  // What was appended before this time is overdue. Nothing: the partition has no overdue object.
  std::optional<std::int64_t> limit_ms(const PartitionId& partition) const;

  Environment& environment_;
  std::map<PartitionId, Counted> counted_;
  std::size_t running_ = 0;
};

}  // namespace edgelog::broker::tier
