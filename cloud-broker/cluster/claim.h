#pragma once
// Raft names a leader to the voters only. The other brokers route clients and transaction markers by its claims.
#include "cloud-broker/server/cluster_view.h"

namespace edgelog::broker::cluster {

constexpr Duration claim_interval = seconds(5);  // leaders repeat their claims
constexpr Duration claim_lifetime = seconds(12);

struct Claim {
  Leader leader;
  Instant received{};

  // A former leader's claim can arrive after its successor's. But epochs also restart after data was lost, so a
  // higher epoch wins only while its leader repeats the claim.
  void update(const Claim& next) {
    if (next.leader.epoch >= leader.epoch || next.leader.node == leader.node ||
        next.received - received > claim_lifetime)
      *this = next;
  }
};

}  // namespace edgelog::broker::cluster
