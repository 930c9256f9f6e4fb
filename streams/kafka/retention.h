#pragma once
// Finds the time from which the log still has all of a task's records. Computing an earlier window again would replace
// a good result by a worse one. One thread.
#include <map>
#include <memory>

#include "streams/engine/engine.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

class Retention {
 public:
  explicit Retention(const Assignment& task) : task_(task) {}

  // May give an answer that is up to `age_max` old. no_time: nothing was deleted.
  Result<Millis> complete_from(const Engine& engine, Duration age_max);

 private:
  Result<Millis> newest_deleted(const Place& place, std::int64_t log_start, const Checkpoint& checkpoint);

  const Assignment& task_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
  Positions log_starts_;                 // that complete_from_ accounts for
  Millis complete_from_ = no_time;
  Instant checked_{};
};

}  // namespace edgelog::streams
