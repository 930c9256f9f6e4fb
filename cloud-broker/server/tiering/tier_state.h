#pragma once
// What a TierService consists of.
#include <map>
#include <string>

#include "cloud-broker/server/tiering/bucket_backups.h"
#include "cloud-broker/server/tiering/deleted_topics.h"
#include "cloud-broker/server/tiering/held_names.h"
#include "cloud-broker/server/tiering/holes.h"
#include "cloud-broker/server/tiering/take_overs.h"
#include "cloud-broker/server/tiering/tier_folders.h"
#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/server/tiering/undeletions.h"
#include "cloud-broker/tier/drivers/cold_reads.h"
#include "cloud-broker/tier/drivers/overdue.h"
#include "cloud-broker/tier/drivers/recoveries.h"
#include "cloud-broker/tier/drivers/scrub.h"
#include "cloud-broker/tier/drivers/sweeper.h"
#include "cloud-broker/tier/drivers/trims.h"
#include "cloud-broker/tier/drivers/watched_bucket.h"

namespace edgelog::broker {

struct TierService::State {
  State(World& shard, InternalLog& internal, Replication* brokers, tier::Bucket* configured, std::uint64_t seed,
        std::function<void()> turn_soon);

  // tier_service.cc
  void follow_metadata();
  bool has_current_metadata() const;
  bool is_crowded() const;
  bool drop_history(Partition& partition, Offset end);
  void drop_histories();
  void delay_compactions();
  void follow_generation(At at);
  void tick();

  // tier_status.cc
  struct Sizes {
    std::uint64_t tiered = 0, stored = 0, pending = 0;
    std::int64_t pending_ms = 0;
  };
  std::string name_of(const PartitionId& partition) const;
  std::string obstacle_of(const PartitionId& partition) const;
  void survey();

  World& world;
  InternalLog& log;
  Replication* const cluster;
  Tiers tiers;
  std::map<PartitionId, Offset> closed_ends;  // of folders that were closed, until the replica here has followed
  Offset applied{0};                          // of the metadata
  tier::Metrics metrics;
  tier::WatchedBucket bucket;
  tier::Environment environment;
  TierFolders folders{world, cluster};
  tier::Uploads uploads{environment};
  tier::Trims trims{environment, uploads};
  tier::Scrub scrub{environment, uploads};
  tier::Sweeper sweeper{environment};
  tier::Recoveries recoveries{environment};
  tier::Overdue overdue_objects{environment};
  tier::ColdReads cold_reads;
  // These work only if a bucket is configured.
  Generations generations;
  BucketBackups backups;
  TakeOvers take_overs{world, generations, backups, bucket};
  DeletedTopics deleted_topics{world, generations, backups, sweeper, bucket};
  Undeletions undeletions{world, cluster, generations, bucket};
  HeldNames held_names{world.controller};
  Holes holes{world, log, environment};

  std::string halted;          // why this broker neither uploads, nor trims, nor deletes
  bool knew_metadata = false;  // it has been current since the start
  bool crowded = false;
  bool stopped = false;
  Instant tick_at{}, uploads_at{};

  std::map<std::string, Sizes> sizes;  // by topic, of the tiered partitions that are led here
  std::vector<std::string> notes;
  std::string overdue;
};

}  // namespace edgelog::broker
