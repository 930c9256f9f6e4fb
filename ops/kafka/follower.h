#pragma once
// Reads a compacted topic of ours from its start, and then what was added. A topic that does not exist is empty.
#include "common/refill/topic_cursor.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

class Follower {
 public:
  Follower(Cluster& cluster, std::string topic) : cluster_(cluster), topic_(std::move(topic)) {}

  // Reads to the end, by the cluster's last refresh(). `visit` returns false to give up, which is Code::closed.
  // Code::corrupt: the topic was deleted or replaced, so what was read is void. The next call starts again.
  Status read_on(const Reader::Visit& visit);
  // The next read_on() gives only what is added from now on.
  Status skip_to_end();

 private:
  Result<std::vector<std::int64_t>> begin_round();
  Status read_partition(std::size_t partition, std::int64_t end, const Reader::Visit& visit);

  Cluster& cluster_;
  const std::string topic_;
  Reader reader_{cluster_};
  refill::TopicCursor cursor_;
};

}  // namespace edgelog::ops
