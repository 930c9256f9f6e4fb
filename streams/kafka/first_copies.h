#pragma once
// A source says in the log whether it has copied its whole table yet (common/text/connect_marks.h). Until then, a join
// would give results without their rows, and nothing would correct those. One thread.
#include <map>
#include <string>

#include "streams/kafka/side_topic.h"

namespace edgelog::streams {

class FirstCopies {
 public:
  explicit FirstCopies(const Assignment& task);

  // Why the task has to wait; empty if all its tables are complete, or have no source.
  Result<std::string> reason_to_wait(const std::atomic<bool>& stop);

 private:
  const Query& query_;
  SideTopic marks_;
  std::map<std::string, std::string> copying_;  // the source's name, by the key of its mark
};

}  // namespace edgelog::streams
