#pragma once
// Fingerprints of the results that the result topic has for some windows. One thread.
#include <map>
#include <vector>

#include "streams/query/output.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class WrittenResults {
 public:
  // Notes a result or retraction that is in the result topic. Those of one key come in the topic's order.
  void add(const Output& result);
  // Given all results of a window, returns what has to be written: changed keys, and retractions of vanished ones.
  Result<std::vector<Output>> revise(Millis window, std::vector<Output> results);
  void drop_before(Millis window);
  Status spill(Scratch& scratch);

  std::size_t resident_bytes() const { return resident_; }

 private:
  std::map<Millis, Bucket> windows_;
  std::size_t resident_ = 0;
};

}  // namespace edgelog::streams
