#include "cloud-broker/tier/drivers/environment.h"

#include <utility>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker::tier {

void get_manifest(Bucket& bucket, const std::string& key, Bucket::Done<Manifest> done) {
  bucket.get(key, std::nullopt, [key, done = std::move(done)](Result<Buffer> stored) {
    done(stored ? decode_manifest(*stored, key) : Result<Manifest>(std::move(stored).error()));
  });
}

Retention retention_of(Partition& partition, const Tier& tier, WallMillis wall) {
  const TopicSettings& settings = partition.settings();
  const PartitionLog& log = partition.log();
  Retention retention{.age_ms = [&log, wall](std::int64_t stamp_ms) { return log.age_ms(stamp_ms, wall); }};
  if (tier.whole || !settings.cleanup_delete) return retention;
  retention.ms = settings.retention_ms;
  retention.bytes = settings.retention_bytes;
  if (retention.bytes >= 0) retention.untiered_bytes = log.bytes_from(tier.end);
  return retention;
}

}  // namespace edgelog::broker::tier
