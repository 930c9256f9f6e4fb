#pragma once
// The broker's settings under [remote], and the tier's metrics.
#include "cloud-broker/server/shard.h"
#include "cloud-broker/tier/settings.h"
#include "common/base/metrics.h"
#include "common/bucket/open.h"
#include "common/config/settings.h"

namespace edgelog::broker {

struct RemoteConfig {
  bucket::Settings bucket;  // an empty `url`: this broker has none
  Duration upload_interval = tier::Settings{}.upload_interval;
  Duration scrub_every = tier::Settings{}.scrub_period;
  Duration keep_deleted = tier::Settings{}.keep_deleted;
  bool tier_new_topics = false;
  config::ByteSize cache_bytes{static_cast<std::int64_t>(tier::Settings{}.cache_bytes)};
  config::ByteSize copy_bytes_per_second{0};

  tier::Settings tier_settings() const;
  // Null without a `url`. It touches neither network nor folder.
  Result<std::shared_ptr<bucket::Bucket>> open() const;
};

void describe_remote(config::Settings& settings, RemoteConfig& config);
void list_tier_metrics(MetricList& list, Shard& shard);

}  // namespace edgelog::broker
