#pragma once
// Fingerprints of the results that the result topic has for some windows. One thread.
#include <functional>
#include <map>
#include <vector>

#include "streams/query/output.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

// The keys whose results a correction may change. Empty: all.
using KeyFilter = std::function<bool(std::string_view key)>;

class WrittenResults {
 public:
  // Notes a result or retraction that is in the result topic. Those of one key come in the topic's order.
  void add(const Output& result);
  // Given all results of a window, returns what has to be written: changed keys, and retractions of vanished ones.
  Result<std::vector<Output>> revise(Millis window, std::vector<Output> results, const KeyFilter& only);
  bool has(Millis window) const { return windows_.contains(window); }
  // The first window with results from `window` on, or end_of_time.
  Millis next_from(Millis window) const {
    const auto found = windows_.lower_bound(window);
    return found == windows_.end() ? end_of_time : found->first;
  }
  // Calls `take` for all that was written for the window.
  Status read(Millis window, const std::function<void(std::string_view key, std::uint32_t basis)>& take) const;
  void drop_before(Millis window);
  Status spill(Scratch& scratch);

  std::size_t resident_bytes() const { return resident_; }

 private:
  std::map<Millis, Bucket> windows_;
  std::size_t resident_ = 0;
};

}  // namespace edgelog::streams
