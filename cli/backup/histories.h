#pragma once
// Carries the partitions' histories into a restore's generation. Each gets a manifest of its own there, which names the
// earlier objects, so the restored cluster does not depend on manifests that the original may still replace.
#include <functional>
#include <map>

#include "cli/backup/archive.h"
#include "cli/backup/generations.h"
#include "cloud-broker/controller/controller.h"
#include "cloud-broker/tier/manifest.h"

namespace edgelog::backup {

using Losses = std::vector<std::string>;  // "offsets 0 to 99, since ..."

struct History {
  broker::Tier tier;
  broker::tier::Manifest manifest;
  Buffer producers = {};    // A snapshot as of the manifest's end, or empty.
  std::string damage = {};  // Why the manifest is lost. A stand-in has taken its place.
  std::string producers_damage = {};
  Losses losses = {};
};

// What a restore wants of one partition.
struct HistoryWish {
  broker::TierKey partition;
  broker::Tier source;
  Offset end_max{INT64_MAX};
  LeaderEpoch epoch_max{INT32_MAX};  // Later epochs may be of another timeline.
};

// A partition is absent from the result if the bucket has none of the wanted records.
using Histories = std::map<broker::TierKey, History>;
Result<Histories> load_histories(bucket::Bucket& bucket, const std::string& generation,
                                 const std::vector<HistoryWish>& wishes);
// Writes each manifest as the next version of its `tier`.
Status store_histories(bucket::Bucket& bucket, Histories& histories);

std::string partition_name(const broker::Controller& controller, const broker::TierKey& partition);  // "doors-3"

// Gives the batches of a compacted topic's whole copy, in order. It passes over the objects that are lost.
Result<Losses> read_whole_copy(bucket::Bucket& bucket, const broker::TierKey& partition, const History& history,
                               const std::function<Status(const Batches&)>& take);

}  // namespace edgelog::backup
