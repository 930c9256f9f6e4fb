#pragma once
// The partitions to which this gateway cannot deliver, for /readyz. Pure.
#include <map>
#include <string>

#include "common/client/client.h"

namespace edgelog::gateway {

class StuckPartitions {
 public:
  // The log's answer to a batch that reached the gateway at `arrived`.
  void produced(const client::TopicPartitionName& partition, wire::ErrorCode error, Instant arrived, Instant now);
  // The partition's leader has answered another request. The agents may have moved away, so no batch would show it.
  void reachable(const client::TopicPartitionName& partition, Instant now);
  // Cause and remedy; empty while batches are delivered.
  std::string problem(Instant now);

 private:
  struct Failure {
    Instant since, latest;
    wire::ErrorCode error;
  };
  std::map<client::TopicPartitionName, Failure> failing_;
};

}  // namespace edgelog::gateway
