#include "ops/model/silences.h"

#include <algorithm>

namespace edgelog::ops {

Coverage with_silences(Coverage coverage, const Notices& history) {
  for (const auto& notice : history) {
    if (notice->kind != "site_silent" || notice->subject != coverage.site) continue;
    const TimeSpan span{std::max(notice->since_ms, coverage.asked.from_ms),
                        std::min(notice->ended_ms < 0 ? INT64_MAX : notice->ended_ms, coverage.asked.to_ms)};
    if (span.from_ms >= span.to_ms) continue;
    coverage.periods.push_back({span, Covered::unheard, "", "silent", "All devices were silent for unusually long"});
  }
  std::ranges::stable_sort(coverage.periods, {}, &CoveredPeriod::span);
  return coverage;
}

}  // namespace edgelog::ops
