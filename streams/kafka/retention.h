#pragma once
// Finds the time from which the log still has all records that a task's windows need. Computing an earlier window again
// would replace a good result by a worse one. One thread.
#include <map>
#include <memory>
#include <optional>

#include "streams/engine/engine.h"
#include "streams/engine/site_histories.h"
#include "streams/kafka/assignment.h"
#include "streams/kafka/undone_list.h"
#include "streams/lake/lake.h"
#include "streams/query/admission.h"

namespace edgelog::streams {

Result<RetentionPolicy> retention_policy(KafkaReader& reader, const std::string& topic, const KafkaSettings& kafka);

// Names a topic that deletes records too soon for late ones to correct their windows; empty if there is none. `lake` is
// null for a query that reads none.
Result<std::string> too_short_retention(KafkaReader& reader, const Assignment& task, Lake* lake);

// No record that the query has read, and that lay before `log_start`, has a later time.
Result<Millis> newest_deleted(KafkaReader& reader, const Assignment& task, const Place& place, std::int64_t log_start,
                              const Checkpoint& checkpoint);

class Retention {
 public:
  Retention(const Assignment& task, const UndoneList& undone) : task_(task), undone_(undone) {}

  // May give an answer that is up to `age_max` old. no_time: nothing was deleted.
  Result<Millis> complete_from(const Engine& engine, Duration age_max);
  // The same in detail, and as it is now.
  Result<Expiry> expiry(const Engine& engine);
  // The same as complete_from(), if lakes have all records of the topics that they keep.
  Result<Millis> correctable_from(const Engine& engine, Lake& lake);

  // These three go by the last complete_from().
  std::vector<std::string> shortened_topics() const;
  // The same as complete_from(), with the rows of these tables.
  Millis complete_from(const Engine& engine, const LakePass& tables) const;
  // Earlier windows are complete too, because they are older than all deleted records: only an import has reached them.
  // `tables` may be null.
  Millis untouched_before(const Engine& engine, const LakePass* tables) const;

 private:
  void note_deleted(const std::string& topic, Millis until);
  Status allow_for_compaction(Millis ahead);

  const Assignment& task_;
  const UndoneList& undone_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
  Positions log_starts_;                 // that expiry_ accounts for
  Expiry expiry_;
  Instant checked_{};
};

}  // namespace edgelog::streams
