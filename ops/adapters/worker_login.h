#pragma once
// A worker has the settings of librdkafka, and asks with our own client what that library cannot.
#include <string>
#include <utility>
#include <vector>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// It fails for a login that our client does not support.
Result<ClusterOptions> worker_login(const std::vector<std::string>& brokers,
                                    const std::vector<std::pair<std::string, std::string>>& properties,
                                    Duration timeout = seconds(5));

}  // namespace edgelog::ops
