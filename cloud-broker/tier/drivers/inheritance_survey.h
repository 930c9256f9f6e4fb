#pragma once
// Reads what an earlier generation holds, by listing its folders, and compares it with this cluster (inheritance.h).
// Shard thread only.
#include <string>
#include <vector>

#include "cloud-broker/partition/store.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/snapshot.h"

namespace edgelog::broker::tier {

struct HeirView {
  Bucket& bucket;
  Store& store;
  const Snapshot& committed;
};

// Gives what has to be set aside before that generation is swept. What `heir` refers to must outlive the call.
void survey_inheritance(HeirView heir, const std::string& earlier, WallMillis wall,
                        Bucket::Done<std::vector<AsideRecord>> done);

}  // namespace edgelog::broker::tier
