#pragma once
// A source says in the log whether it has copied its whole table yet (common/text/connect_marks.h). Until then, a join
// would give results without their rows, and nothing would correct those. A topic that has never had a record may
// belong to a source that has not started, so a new query waits for that too. One thread.
#include <memory>
#include <set>
#include <string>

#include "common/rdkafka/follower.h"
#include "streams/kafka/assignment.h"
#include "streams/query/copy_marks.h"

namespace edgelog::streams {

class FirstCopies {
 public:
  explicit FirstCopies(const Assignment& task);

  // Why the task has to wait; empty if all its tables are complete.
  Result<std::string> reason_to_wait(const std::atomic<bool>& stop);

 private:
  Result<std::set<std::string>> unwritten_topics();
  Status read_marks(const std::atomic<bool>& stop);
  Result<bool> has_run() const;

  const Assignment& task_;
  rdkafka::Follower mark_topic_;
  CopyMarks marks_;
  std::unique_ptr<KafkaReader> reader_;  // opened on first use
};

}  // namespace edgelog::streams
