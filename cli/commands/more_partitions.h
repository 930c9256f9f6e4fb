#pragma once
// What `edgelog topic set --partitions` does to the keys of a topic.
#include "ops/kafka/cluster.h"

namespace edgelog::ops::cli {

// Returns the sentences that tell the user. Fails if the topic holds a table, whose rows must keep their partitions.
Result<std::string> effect_of_more_partitions(Cluster& cluster, const std::string& topic,
                                              const std::vector<TopicSetting>& settings);

}  // namespace edgelog::ops::cli
