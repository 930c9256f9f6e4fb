#pragma once
// Looks into the bucket before a replica gets its vote back after a loss of data, and lets it catch up with what it
// finds there (T9). Shard thread only.
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/replacement.h"

namespace edgelog::broker::tier {

class Recoveries {
 public:
  explicit Recoveries(Environment& environment) : environment_(environment) {}
  // Whether the replica has all that the bucket has. If not, this begins the next step, and the caller asks again.
  bool is_caught_up(const PartitionId& partition, const Replacement& replacement);
  void tick();
  std::string problem() const;  // empty: there is none

 private:
  enum class Stage : std::uint8_t { due, running, done };
  struct Recovery {
    Stage stage = Stage::due;
    Instant asked_at{};
    std::string failure;
  };
  void catch_up(const PartitionId& partition, Manifest manifest, bool whole, const Replacement& replacement);
  void ended(const PartitionId& partition, const Status& outcome);

  Environment& environment_;
  std::map<PartitionId, Recovery> recoveries_;
  std::size_t running_ = 0;
};

}  // namespace edgelog::broker::tier
