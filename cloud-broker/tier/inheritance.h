#pragma once
// Decides what a cluster sets aside of a generation that it takes over: all that the generation holds and the cluster
// does not (T7). Pure functions.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/tier/snapshot.h"
#include "cloud-broker/tier/timeline.h"

namespace edgelog::broker::tier {

// An earlier generation as its newest intact backup describes it. Without one, both members are empty.
struct Earlier {
  std::string name;
  Snapshot metadata = {};
  Offset metadata_end{0};
};

// Whether the generation had closed the folder of this key. Then its own asides say what of that is to stay.
bool was_closed(const Earlier& earlier, const std::string& key);

// What the heir has of a partition.
struct Heir {
  std::optional<Manifest> manifest;
  std::optional<Timeline> replica;
  // Copies of one disk use the same epochs, so only the same objects prove the same records.
  bool forked = false;
};
// The first offset of `theirs` that the heir lacks, or its end.
Offset first_unshared(const Manifest& theirs, const Heir& heir);

struct Inherited {
  Manifest manifest;  // the newest of its folder
  Offset unshared;
};
// One record for each topic, and those of the generation's own asides that the heir does not know.
std::vector<AsideRecord> asides_of(const Earlier& earlier, const std::vector<Inherited>& partitions,
                                   const Controller& heir, WallMillis wall);

// The name of a topic that no metadata knows any more.
std::string unknown_topic_name(const Uuid& id);

}  // namespace edgelog::broker::tier
