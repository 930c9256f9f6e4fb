#pragma once
// Finds the time from which the log still has all records that a task's windows need. Computing an earlier window again
// would replace a good result by a worse one. One thread.
#include <map>
#include <memory>
#include <optional>

#include "streams/engine/engine.h"
#include "streams/engine/site_histories.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

// What a topic's settings let the log delete. All is unset for a user who may not read them.
struct RetentionPolicy {
  std::optional<Millis> age_max;         // end_of_time: unlimited
  bool by_age_only = false;              // there is no limit on its size
  std::optional<Millis> compaction_lag;  // set if it is compacted
  bool deletes = true;                   // false if it is only compacted
};

Result<RetentionPolicy> retention_policy(KafkaReader& reader, const std::string& topic, const KafkaSettings& kafka);

// Names a topic that deletes records too soon for late ones to correct their windows; empty if there is none.
Result<std::string> too_short_retention(KafkaReader& reader, const Assignment& task);

class Retention {
 public:
  explicit Retention(const Assignment& task) : task_(task) {}

  // May give an answer that is up to `age_max` old. no_time: nothing was deleted.
  Result<Millis> complete_from(const Engine& engine, Duration age_max);
  // The same in detail, and as it is now.
  Result<Expiry> expiry(const Engine& engine);

 private:
  Status allow_for_compaction(Millis ahead);
  Result<Millis> newest_deleted(const Place& place, std::int64_t log_start, const Checkpoint& checkpoint);

  const Assignment& task_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
  Positions log_starts_;                 // that expiry_ accounts for
  Expiry expiry_;
  Instant checked_{};
};

}  // namespace edgelog::streams
