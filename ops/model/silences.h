#pragma once
// An agent cannot tell quiet devices from devices that now publish outside its filters. The watcher knows each site's
// rhythm, so its alerts about a silent site count against that site's coverage. Pure.
#include "ops/model/coverage.h"
#include "ops/model/notice.h"

namespace edgelog::ops {

// Adds an unheard period for each such alert in `history`, from the site's last event until the alert's end.
Coverage with_silences(Coverage coverage, const Notices& history);

}  // namespace edgelog::ops
