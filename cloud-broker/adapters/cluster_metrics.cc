#include "cloud-broker/adapters/cluster_metrics.h"

#include <limits>

namespace edgelog::broker {

namespace {

// A peer that was removed has no figures, so no rule raises an alert for it.
void list_peer(MetricList& list, NodeId node, const cluster::HealthMetrics::Peer& peer) {
  const auto add = [&](const char* name, const char* help, const Gauge& gauge, double unit = 1) {
    const auto read = [&peer, &gauge, unit] {
      return peer.removed.value() != 0 ? std::numeric_limits<double>::quiet_NaN()
                                       : static_cast<double>(gauge.value()) / unit;
    };
    list.add({name, help, {{"peer", std::to_string(node.value())}}, false, read});
  };
  add("edgelog_cluster_peer_up", "1 while this broker reaches the peer", peer.up);
  add("edgelog_cluster_peer_unreachable_seconds", "time since the peer was lost; 0 while it is up",
      peer.unreachable_seconds);
  add("edgelog_cluster_peer_lag_bytes", "bytes that the peer lacks of partitions that this broker leads",
      peer.lag_bytes);
  add("edgelog_cluster_peer_round_trip_seconds", "round-trip time of the latest ping", peer.round_trip_ns, 1e9);
}

}  // namespace

void list_cluster_metrics(MetricList& list, const cluster::Cluster& cluster) {
  const auto [health, fetcher, elections, scrubbed_bytes, scrub_passes] = cluster.metrics();
  list.add("edgelog_cluster_led_partitions", "partitions that this broker leads", health.led);
  list.add("edgelog_cluster_leaderless_partitions", "partitions on this broker without a leader", health.leaderless);
  list.add("edgelog_cluster_under_replicated_partitions", "led partitions with a follower that is out of sync",
           health.under_replicated);
  list.add("edgelog_cluster_lagging_partitions", "partitions in which this broker is out of sync", health.lagging);
  list.add("edgelog_cluster_lag_bytes", "bytes left to copy while this broker is out of sync", health.lag_bytes);
  list.add("edgelog_cluster_elections_total", "elections that this broker won", elections);
  list.add("edgelog_cluster_truncations_total", "logs truncated where the leader's differs", fetcher.truncations);
  list.add("edgelog_cluster_replicated_bytes_total", "bytes of record batches copied from leaders", fetcher.bytes);
  list.add("edgelog_cluster_scrubbed_bytes_total", "bytes checked for damage in the background", scrubbed_bytes);
  list.add("edgelog_cluster_scrub_passes_total", "complete checks of all replicas on this broker", scrub_passes);
  for (const auto& [node, peer] : health.peers) list_peer(list, node, peer);
}

}  // namespace edgelog::broker
