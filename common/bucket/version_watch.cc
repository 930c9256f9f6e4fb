#include "common/bucket/version_watch.h"

#include "common/io/loop.h"

namespace edgelog::bucket {

void VersionWatch::check_if_due(Bucket& bucket, const Limits& limits) {
  if (!bucket.has_shown_versioning()) return;
  std::unique_lock lock(mutex_);
  if (io::boottime_now() < next_check_) return;
  next_check_ = io::boottime_now() + seconds(60);
  lock.unlock();
  const auto keeps = bucket.keeps_removed_objects(limits);
  lock.lock();
  if (!keeps) return;
  warning_.clear();
  if (!*keeps) return;
  next_check_ = io::boottime_now() + seconds(600);
  warning_ = bucket.url() +
             " has versioning, so expired events remain there as old versions. Add a lifecycle rule that expires "
             "noncurrent versions and delete markers.";
}

std::string VersionWatch::warning() const {
  const std::lock_guard lock(mutex_);
  return warning_;
}

}  // namespace edgelog::bucket
