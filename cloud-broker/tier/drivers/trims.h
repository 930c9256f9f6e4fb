#pragma once
// Lets each replica drop the segments that local retention no longer wants, once they are committed to the bucket (T1).
// It first reads the manifest and the footer of each object from its own bucket. So a broker keeps its records if its
// bucket is empty, unmounted or not the leader's, or has lost an object. A leader uploads that one again. Shard thread
// only.
#include <map>
#include <string>

#include "cloud-broker/tier/drivers/uploads.h"

namespace edgelog::broker::tier {

class Trims {
 public:
  Trims(Environment& environment, Uploads& uploads) : environment_(environment), uploads_(uploads) {}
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
  void check_object(const PartitionId& id, const Entry& object, const Bucket::Done<Ok>& done);
  void ended(const PartitionId& id, const Tier& tier, Offset wanted, const Status& outcome);

  Environment& environment_;
  Uploads& uploads_;
  std::map<PartitionId, Check> checks_;  // that run, or have failed
  std::size_t running_ = 0;
};

}  // namespace edgelog::broker::tier
