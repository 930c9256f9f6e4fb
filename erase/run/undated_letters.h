#pragma once
// A dead letter may not tell when its event happened, so --from and --to may spare one of the person's.
#include "erase/run/remains.h"

namespace edgelog::ops::erasing {

// Lists the dead letters that only the period of these requests has spared. One that may state a time within it is a
// failure. Call it after hiding.
Status add_spared_letters(Cluster& cluster, std::vector<lake::Request> requests, Outcome& outcome);

}  // namespace edgelog::ops::erasing
