#pragma once
// Tells the queries of the new cluster which events its log lacks, so that none computes a window from a part of them.
#include "ops/kafka/cluster.h"

namespace edgelog::ops::migrating {

// `in_lakes` are the topics whose history goes on. Returns the queries with windows that read another topic which has
// stayed behind. A topic that was copied with its timestamps, as by MirrorMaker, has not.
Result<std::vector<std::string>> mark_moved_topics(Cluster& from, Cluster& to, const std::vector<std::string>& in_lakes,
                                                   bool is_dry_run);

}  // namespace edgelog::ops::migrating
