#pragma once
// A dead letter may not tell when its event happened, so --from and --to may spare one of the person's.
#include "cli/erase/remains.h"

namespace edgelog::ops::erasing {

// A line for each topic with dead letters that only the period of these requests has spared. Call it after hiding.
Result<Remainders> remainders_of_spared_letters(Cluster& cluster, std::vector<lake::Request> requests);

}  // namespace edgelog::ops::erasing
