#pragma once
// Reads the objects of the partitions that this broker leads, one at a time, and checks every checksum. New objects
// come first, since their records are still on disk and can be uploaded again. Older ones are read once in
// Settings::scrub_period. Damage that cannot be repaired is named until it is gone. Shard thread only.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/tier/drivers/uploads.h"

namespace edgelog::broker::tier {

class Scrub {
 public:
  Scrub(Environment& environment, Uploads& uploads) : environment_(environment), uploads_(uploads) {}
  void tick();
  std::vector<std::string> problems() const;

 private:
  struct Damage {
    Offset end;
    std::string why;
    Instant check_at{};
  };
  struct Cursors {
    Offset fresh, old;  // the next offsets to check
    Instant old_at{};
    std::map<Offset, Damage> damaged;  // by first offset
  };
  struct Probe {
    PartitionId partition;
    Offset offset;
    Entry entry = {};  // the manifest, page or object that is being read
    int attempts = 0;  // that found it damaged
  };

  Cursors& cursors_of(const Partition& partition, const Tier& tier);
  std::optional<Offset> due(const Partition& partition, const Tier& tier);
  void begin(Probe probe);
  void descend(Probe probe);
  void compare(Probe probe, const Result<Manifest>& first, const Result<Manifest>& spare);
  void verify(const Probe& probe);
  void failed(Probe probe, const Error& error);
  void ended(const Probe& probe, const std::string& damage);

  Environment& environment_;
  Uploads& uploads_;
  std::map<PartitionId, Cursors> cursors_;
  TierKey last_{};
  bool running_ = false;
  Instant paced_until_{};
};

}  // namespace edgelog::broker::tier
