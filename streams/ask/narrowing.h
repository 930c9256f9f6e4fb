#pragma once
// Decides when a question can do without the records that its WHERE excludes.
#include "streams/ask/period.h"

namespace edgelog::streams {

// A question tries these in turn.
enum class Narrowing : unsigned char { sites_devices_and_period, sites, none };

// One for each source of `outline`. `directory` takes scratch files.
std::vector<Scope> scopes_of(const Question& question, const Query& outline, Narrowing narrowing,
                             const std::string& directory);
// How to read again, if what the period has read shows that other records could change the answer.
std::optional<Narrowing> wider_reading(const Question& question, const Query& outline, const Period& period);

}  // namespace edgelog::streams
