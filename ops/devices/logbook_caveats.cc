#include "ops/devices/logbook_caveats.h"

#include <fmt/core.h>

#include "ops/model/format.h"

namespace edgelog::ops {

std::vector<LogbookCaveat> caveats_of(const Coverage& coverage) {
  constexpr std::int64_t usual_delay_ms = 15 * 60'000;  // A healthy site confirms its deliveries within this time.
  std::vector<LogbookCaveat> caveats;
  for (const CoveredPeriod& period : coverage.periods) {
    const std::int64_t length_ms = period.span.to_ms - period.span.from_ms;
    const bool is_behind = period.state == Covered::pending && length_ms > usual_delay_ms;
    if (period.state < Covered::unheard && !is_behind) continue;
    const char* const what = is_behind                       ? "has yet to confirm its events of"
                             : period.state == Covered::lost ? "lost events during"
                                                             : "could not hear its devices during";
    caveats.push_back({period.span.from_ms, fmt::format("The site {} the next {}{}{}", what, duration_text(length_ms),
                                                        period.subject.empty() ? "" : ", in ", period.subject)});
  }
  return caveats;
}

}  // namespace edgelog::ops
