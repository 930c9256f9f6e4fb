#pragma once
// Names the sites whose events of a period may not be in the log yet, by the definition of `edgelog losses`.

#include "ops/kafka/cluster.h"
#include "streams/ask/question.h"
#include "streams/ask/scope.h"

namespace edgelog::streams {

// One sentence, or nothing if all sites have delivered or the log has none.
std::string undelivered_sites(const Question& question, const std::vector<std::string>& topics,
                              const std::vector<Scope>& asked_for, ops::Cluster& cluster);

}  // namespace edgelog::streams
