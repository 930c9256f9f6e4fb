#pragma once
// K21: recognises a leader whose log cannot have come from this cluster's elections, such as a member that ran alone.
#include "cloud-broker/cluster/messages.h"
#include "cloud-broker/cluster/replica.h"

namespace edgelog::broker::cluster {

// Whether following this answer of `leader` would drop committed records, or accept voters that nobody elected.
bool contradicts(const Replica& replica, NodeId leader, const ReplicateResponse::Item& answer);
// The same for a claim to lead.
bool contradicts(const Replica& replica, NodeId from, const raft::Message& message);

}  // namespace edgelog::broker::cluster
