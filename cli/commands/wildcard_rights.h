#pragma once
// Decides which logins get the Deny rules of ops/kafka/write_denials.h.
#include "ops/kafka/users.h"

namespace edgelog::ops::cli {

// Adds a rule if `wanted` has a wildcard that would write its topic. Removes it if `wanted` names the topic, or if no
// such wildcard is left. `after` has all rights that the login will have.
void protect_own_topics(const Rights& wanted, const Rights& after, UserChange& change);

}  // namespace edgelog::ops::cli
