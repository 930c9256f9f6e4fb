#pragma once
// What the tier's drivers share. The service that owns it keeps the time current. Shard thread only.
#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "cloud-broker/partition/store.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/edits.h"
#include "common/base/backoff.h"
#include "common/base/metrics.h"
#include "common/base/prng.h"

namespace edgelog::broker::tier {

struct Metrics {
  Counter requests, failed_requests, uploaded_bytes, downloaded_bytes;
  Counter uploads, deleted_objects, scrubbed_bytes, repairs;
  Gauge tiered_bytes, stored_bytes, pending_bytes, pending_seconds;  // of the partitions that this broker leads
  Gauge failing, damaged_objects, cache_bytes;
};

struct Environment {
  Bucket& bucket;
  const Settings& settings;
  Store& store;
  const Tiers& tiers;  // as committed
  Metrics& metrics;
  Prng prng;
  // Whether this broker leads it, knows what is committed there, and has the cluster's latest settings.
  std::function<bool(const PartitionId&)> leads;
  std::function<std::string(const PartitionId&)> name;  // for operators, such as doors-3
  std::function<void(const PartitionId&, const Tier& next)> report;
  Instant now{};
  WallMillis wall{};
  std::string parent_generation = {};  // that the cluster wrote to before, unless it has taken that over
  std::multimap<Instant, std::function<void()>> paused = {};  // steps of uploads, which Uploads::tick() resumes

  // The replica here, unless there is none or it is damaged.
  Partition* whole_replica(const PartitionId& id) const {
    Partition* const partition = store.find(id);
    return partition != nullptr && partition->damage().empty() ? partition : nullptr;
  }
  Partition* led_replica(const PartitionId& id) const { return leads(id) ? whole_replica(id) : nullptr; }
  const Tier* tier(const PartitionId& id) const {
    const auto found = tiers.find({id.topic, id.index});
    return found != tiers.end() ? &found->second : nullptr;
  }
  // When to try again after so many failures in a row. Brokers that failed together do not return together.
  Instant retry_time(int failures) {
    const Duration longest = settings.retry_pause_max;
    const std::int64_t pause = backoff_pause(Duration{longest.value() / 64}, failures - 1, longest).value();
    return now + Duration{prng.between(pause / 2, pause)};
  }
};

inline PartitionId id_of(const TierKey& key) { return {key.first, key.second}; }

// Whether the bucket answered, and lacks the object or has other bytes. Bits also flip on the way, and the sweep may
// have taken an object that was replaced, so only several such answers in a row count.
inline bool is_damage(const Error& error) { return error.code == Code::corrupt || error.code == Code::not_found; }
inline constexpr int damage_confirmations = 3;

// Downloads the copy of a manifest or a page that is stored as `copy`, and checks it.
void get_manifest_copy(Bucket& bucket, const std::string& key, const std::string& copy, Bucket::Done<Manifest> done);
// The same for whichever of its two copies is whole.
void get_manifest(Bucket& bucket, const std::string& key, Bucket::Done<Manifest> done);
// The topic's retention as it applies to this tier. The partition must outlive the result.
Retention retention_of(Partition& partition, const Tier& tier, WallMillis wall);

}  // namespace edgelog::broker::tier
