#pragma once
// Lets each replica drop the segments that local retention no longer wants, once they are committed to the bucket (T1).
// It first reads the manifest from its own bucket. So a broker whose bucket is empty, unmounted or not the leader's
// keeps its records. Shard thread only.
#include <map>
#include <string>

#include "cloud-broker/tier/drivers/environment.h"

namespace edgelog::broker::tier {

class Trims {
 public:
  explicit Trims(Environment& environment) : environment_(environment) {}
  void tick(bool crowded);
  std::string problem() const;  // empty: there is none

 private:
  struct Check {
    bool running = false;
    int failures = 0;
    Instant retry_at{};
    std::string failure;
  };
  void check(const PartitionId& id, const Tier& tier, Offset wanted);

  Environment& environment_;
  std::map<PartitionId, Check> checks_;  // that run, or have failed
  std::size_t running_ = 0;
};

}  // namespace edgelog::broker::tier
