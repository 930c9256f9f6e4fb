#pragma once
// Whoever may read a topic may read the lakes' announcements, and no wildcard may write them. Our broker keeps that
// rule itself. On Apache Kafka, each user needs ACLs for it.
#include "ops/kafka/users.h"

namespace edgelog::ops::cli {

// Adds those ACLs to the change, once some user has the role `lake`. For a change that gives that role, it returns
// what all other users lack. `wanted` are the rights that the command asks for.
Result<std::map<std::string, UserChange>> protect_offers(Cluster& cluster, const std::string& name,
                                                         const Rights& wanted, UserChange& change);

}  // namespace edgelog::ops::cli
