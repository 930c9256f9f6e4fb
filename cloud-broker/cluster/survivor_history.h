#pragma once
// What the bucket adds to the data of a stopped broker whose cluster is lost (survivor.h). Both calls complete on the
// bucket's thread; their arguments must outlive that.
#include <optional>
#include <vector>

#include "cloud-broker/cluster/survivor.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/manifest.h"

namespace edgelog::broker::cluster {

struct Survivor {
  std::vector<SurvivingPartition> partitions;
  std::vector<std::optional<tier::Manifest>> histories = {};  // the newest manifest of each
};

// Lists the folder of each partition, since the broker's metadata may be older than the bucket.
void find_histories(tier::Bucket& bucket, Survivor& survivor, tier::Bucket::Done<Ok> done);
// Lets each replica that is behind its history, or damaged, continue at the history's end (T9).
void catch_up_with_histories(tier::Bucket& bucket, Store& store, const Survivor& survivor, tier::Bucket::Done<Ok> done);

}  // namespace edgelog::broker::cluster
