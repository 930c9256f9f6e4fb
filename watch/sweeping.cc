#include "watch/sweeping.h"

#include "common/base/log.h"
#include "erase/log/sweeper.h"

namespace edgelog::ops::watch {
namespace {

void report_sweep(Board& board, const Status& swept, std::string& last_problem) {
  const std::string problem = swept ? "" : "late events of erased people may be shown: " + swept.error().what;
  if (!problem.empty() && problem != last_problem) LOG(warning, "{}; retrying", problem);
  last_problem = problem;
  // The other threads report an outage of the log.
  board.readiness.report("erasures", !swept && swept.error().code == Code::timeout ? "" : problem);
}

}  // namespace

// A new term, or a replaced topic of requests, begins again from what the log has.
void sweep_erased_events(const WatchConfig& config, Board& board) {
  Cluster cluster(config.cluster);
  std::optional<erasing::Sweeper> sweeper;
  std::int64_t swept_term = 0;
  for (std::string last_problem; !board.stopping; board.rest(cluster, seconds(1))) {
    const std::int64_t term = board.term();
    if (std::exchange(swept_term, term) != term || !sweeper) sweeper.emplace(cluster);
    const Status swept = term == 0 ? Status(Ok{}) : sweeper->step();
    if (!swept && swept.error().code == Code::corrupt) sweeper.reset();
    report_sweep(board, swept, last_problem);
  }
}

}  // namespace edgelog::ops::watch
