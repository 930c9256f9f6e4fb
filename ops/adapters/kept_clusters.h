#pragma once
// Keeps connections to the brokers between requests, because TLS and SCRAM cost far more than reading one new event. It
// holds no more of them than were once in use at the same time. Any thread.
#include <mutex>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

class KeptClusters {
 public:
  // Lends a cluster to `work`, and keeps it unless that fails. The options of two calls may differ only in `shows`.
  Status lend(ClusterOptions options, const std::function<Status(Cluster&)>& work);

 private:
  struct Kept {
    decltype(ClusterOptions::shows) shows;  // of the present borrower; the cluster's own forwards to it
    std::unique_ptr<Cluster> cluster;
  };
  using Idle = std::vector<std::unique_ptr<Kept>>;

  std::unique_ptr<Kept> take_from(Idle& idle);

  std::mutex mutex_;
  Idle filtered_, unfiltered_;
};

}  // namespace edgelog::ops
