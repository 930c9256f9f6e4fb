#include "cloud-broker/tier/drivers/environment.h"

#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/tier/keys.h"

namespace edgelog::broker::tier {

void get_manifest_copy(Bucket& bucket, const std::string& key, const std::string& copy, Bucket::Done<Manifest> done) {
  bucket.get(copy, std::nullopt, [key, done = std::move(done)](Result<Buffer> stored) {
    done(stored ? decode_manifest(*stored, key) : Result<Manifest>(std::move(stored).error()));
  });
}

void get_manifest(Bucket& bucket, const std::string& key, Bucket::Done<Manifest> done) {
  get_manifest_copy(bucket, key, key, [&bucket, key, done = std::move(done)](Result<Manifest> first) {
    if (first || !is_damage(first.error())) return done(std::move(first));
    get_manifest_copy(bucket, key, spare_key(key), [done, damage = first.error()](Result<Manifest> spare) {
      done(spare || !is_damage(spare.error()) ? std::move(spare) : Result<Manifest>(damage));
    });
  });
}

Retention retention_of(Partition& partition, const Tier& tier, WallMillis wall) {
  const TopicSettings& settings = partition.settings();
  const PartitionLog& log = partition.log();
  Retention retention{.age_ms = [&log, wall](std::int64_t stamp_ms) { return log.age_ms(stamp_ms, wall); }};
  if (tier.whole || !settings.cleanup_delete) return retention;
  retention.ms = settings.retention_ms;
  retention.unread_by_lake = log.unread_by_lake();
  retention.bytes = settings.retention_bytes;
  if (retention.bytes >= 0) retention.untiered_bytes = log.bytes_from(tier.end);
  return retention;
}

}  // namespace edgelog::broker::tier
