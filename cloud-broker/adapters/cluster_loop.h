#pragma once
// A cluster's broker on its event loop: the replication listener, the connections to the others, and an alarm. Loop
// thread only.
#include <memory>
#include <string>
#include <vector>

#include "cloud-broker/adapters/clock_watch.h"
#include "cloud-broker/adapters/listeners.h"
#include "cloud-broker/cluster/cluster.h"
#include "common/config/quantity.h"
#include "common/http/admin.h"
#include "common/io/loop.h"
#include "common/net/tcp_client.h"
#include "common/net/tcp_server.h"

namespace edgelog::broker {

// From the settings `cluster` and `cluster_secret`.
struct ClusterConfig {
  NodeId node;
  std::vector<std::pair<NodeId, Address>> brokers;  // all of them, by id
  std::string secret;
  std::shared_ptr<io::TlsContext> key;  // none: all of them are on this machine
  std::int64_t scrub_bytes_per_second = 0;

  std::vector<NodeId> nodes() const;
};

// "1=log1:9192": node id, host and port of the replication listener. `secret_file` is read; empty: none, which only
// loopback allows. The errors name the setting and the remedy.
Result<ClusterConfig> read_cluster_config(std::int64_t node, const std::vector<std::string>& brokers,
                                          const std::string& secret_file);

class ClusterLoop {
 public:
  // `clients`: where clients reach this broker. A request of theirs may be passed on.
  ClusterLoop(io::Loop& loop, port::Disk& disk, const ClusterConfig& config, const Listeners& clients,
              config::ByteSize request_bytes_max, ClockWatch& clock);
  ~ClusterLoop() { server_.close_all(); }  // while there is a cluster that can be told
  ClusterLoop(const ClusterLoop&) = delete;
  ClusterLoop& operator=(const ClusterLoop&) = delete;
  // Opens the replication listener. Requests are served once the shard has started the cluster.
  Status listen() { return server_.start(); }
  cluster::Cluster& cluster() { return cluster_; }
  // Updates what /readyz says of the cluster. May be called after every turn.
  void report(http::Readiness& readiness);

 private:
  io::TcpClient links_;
  io::LoopTimer timer_;
  io::TcpServer server_;
  cluster::Cluster cluster_;
  Instant report_at_{};
};

}  // namespace edgelog::broker
