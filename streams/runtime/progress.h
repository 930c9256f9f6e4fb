#pragma once
// What tasks report for the status pages and metrics.
#include <atomic>
#include <deque>
#include <string>
#include <vector>

#include "streams/kafka/scan.h"

namespace edgelog::streams {

// Of all tasks of one query in this process. Results and dead letters count once they are committed. Any thread.
struct Totals {
  std::atomic<std::uint64_t> records{0}, results{0}, dead_letters{0}, late{0};
};

struct Progress {
  struct Input {
    Place place;
    std::int64_t offset = 0, lag = 0;
  };
  std::string guarantee;  // empty until it is known
  std::string grid;       // likewise; its zone may not be in the file
  std::vector<Input> inputs;
  Millis event_time = no_time;
  std::int64_t rows = 0, scratch_bytes = 0, dirty_windows = 0;
  Duration select_time{};  // of the last window
  std::string last_error;
  std::string warning;  // a likely mistake with which the query runs
  std::deque<Output> last_results;
};

}  // namespace edgelog::streams
