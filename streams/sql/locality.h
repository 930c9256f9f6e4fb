#pragma once
// Proves that each result of a SELECT rests only on the records of the site that its key names. Whatever it cannot
// prove is computed whole, which is always right.

#include "streams/sql/draft.h"

namespace edgelog::streams {

enum class Locality : unsigned char {
  fleet,  // such as a ranking, a total over sites, or a key from a table
  site,
  site_plainly  // Moreover, a site has a result in each window in which one of its records counts.
};

// The draft's names are resolved.
Locality locality_of(const Draft& draft);

}  // namespace edgelog::streams
