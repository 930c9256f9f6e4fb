#pragma once
// Notices when a bucket with versioning keeps what retention has deleted. Thread-safe.
#include <mutex>
#include <string>

#include "common/bucket/bucket.h"

namespace edgelog::bucket {

class VersionWatch {
 public:
  // Asks the store unless it was asked lately: within a minute, or within ten while there is a warning.
  void check_if_due(Bucket& bucket, const Limits& limits);
  // A sentence with the remedy, or empty.
  std::string warning() const;

 private:
  mutable std::mutex mutex_;
  Instant next_check_{};
  std::string warning_;
};

}  // namespace edgelog::bucket
