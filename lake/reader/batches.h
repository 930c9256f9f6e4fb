#pragma once
// One plain Fetch, for facts about the log rather than for its events: it hides nothing, and does not retry.
#include "common/record/batch.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct LogPlace {
  std::string topic;
  PartitionIndex partition;
  std::int64_t offset = 0;
  std::optional<NodeId> leader = {};  // Only for a topic that the cluster does not list.
};

struct Batches {
  struct Batch {
    record::BatchHeader header;
    Bytes bytes;  // Valid until the cluster's next request.
  };
  std::vector<Batch> all;
  std::int64_t high_watermark = 0;

  using Visit = std::function<void(std::int64_t offset, std::int64_t time_ms, const record::RecordView&)>;
  Status visit_records(const Visit& visit) const;
};

// The whole batches from the one with that offset on. The first may exceed `bytes_max`. There may be none although the
// log has some, as while a bucket delivers. Code::not_found: the offset is outside the log. Code::denied: this login
// may not read the topic.
Result<Batches> fetch_batches(Cluster& cluster, const LogPlace& place, std::int32_t bytes_max, Duration wait = {});

}  // namespace edgelog::ops
