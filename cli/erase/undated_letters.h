#pragma once
// A dead letter may not tell when its event happened, so --from and --to may spare one of the person's.
#include "cli/erase/remains.h"

namespace edgelog::ops::erasing {

struct SparedLetters {
  Remainders remainders;              // a line for each topic whose letters state no time, or one outside the period
  std::vector<std::string> failures;  // a clause for each topic whose letters may state one within it
};

// The dead letters that only the period of these requests has spared. Call it after hiding.
Result<SparedLetters> find_spared_letters(Cluster& cluster, std::vector<lake::Request> requests);

}  // namespace edgelog::ops::erasing
