#pragma once
// History that edgelog's own brokers have set aside in their bucket, and the take-over of a bucket
// (common/wire/operator_configs.h).
#include <functional>
#include <string>
#include <vector>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct DeletedHistory {
  std::string id, topic;
  std::string cause;  // deleted, tiering-off, recovery or take-over
  std::int64_t events = 0, since_ms = -1, deleted_ms = -1;
  std::int64_t until_ms = 0;  // 0: it is being erased
  // A take-over also keeps internal logs, and lists of objects without events of their own, so that it can be undone.
  bool is_listed() const { return events > 0 && !topic.starts_with("__"); }
};

struct DeletedHistories {
  std::int64_t keep_ms = 0;  // remote.keep_deleted
  std::vector<DeletedHistory> rows = {};
  bool is_cut = false;  // There are more than one answer can hold.
};

// Of one topic, or of all. Code::unsupported: a broker is older than 0.5, or is not edgelog's.
Result<DeletedHistories> deleted_histories(Cluster& cluster, const std::string& topic = "");

// These take as long as the brokers need. `waiting` gets what they are doing.
using Waiting = std::function<void(const std::string&)>;
Status undelete_topic(Cluster& cluster, const std::string& id, const std::string& name, const Waiting& waiting);
Status purge_histories(Cluster& cluster, const std::vector<std::string>& ids, const Waiting& waiting);

// The time until which another cluster may be using what this one would take over, or 0.
Result<WallMillis> bucket_in_use_until(Cluster& cluster);
// What a take-over would set aside.
Result<DeletedHistories> preview_take_over(Cluster& cluster, const Waiting& waiting);
// Lets a restored cluster delete what its predecessors left in the bucket. Other logs have nothing to take over.
Status take_over_bucket(Cluster& cluster, bool from_running);

}  // namespace edgelog::ops
