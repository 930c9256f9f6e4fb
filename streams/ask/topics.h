#pragma once
// A question's way to the log.
#include "ops/kafka/cluster.h"
#include "streams/ask/question.h"

namespace edgelog::streams {

Result<ops::ClusterOptions> cluster_options_of(const Question& question);
// Lets the cluster know this topic, and no other. Code::not_found: there is none. Code::denied: this login may not ask.
Status turn_to(ops::Cluster& cluster, const std::string& topic);

}  // namespace edgelog::streams
