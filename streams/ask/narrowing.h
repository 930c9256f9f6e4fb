#pragma once
// Decides when a question can do without the records of the sites that its WHERE excludes.
#include "streams/ask/period.h"

namespace edgelog::streams {

// For each source of `outline`.
std::vector<NamedSites> sites_to_read(const Question& question, const Query& outline);
// Whether the other sites could change the answer after all, given what the period has read of the `named` ones.
bool needs_other_sites(const Question& question, const Query& outline, const std::vector<NamedSites>& named,
                       const Period& period);

}  // namespace edgelog::streams
