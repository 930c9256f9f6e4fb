#pragma once
// Reads a compacted topic of ours from its start, and then what was added. A topic that does not exist is empty.
#include "ops/kafka/reader.h"

namespace edgelog::ops {

class Follower {
 public:
  Follower(Cluster& cluster, std::string topic) : cluster_(cluster), topic_(std::move(topic)) {}

  // Reads to the end, by the cluster's last refresh(). `visit` returns false to give up, which is Code::closed.
  // Code::corrupt: the topic was deleted or replaced, so what was read is void. The next call starts again.
  Status read_on(const Reader::Visit& visit);

 private:
  Cluster& cluster_;
  const std::string topic_;
  Reader reader_{cluster_};
  Uuid id_{};
  std::vector<std::int64_t> next_;  // by partition
};

}  // namespace edgelog::ops
