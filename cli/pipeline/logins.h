#pragma once
// Compares the rights that a user has with those of a role. Pure.
#include "ops/kafka/roles.h"

namespace edgelog::ops::applying {

// Without Deny rules, and without the rights that `edgelog user add` adds by itself where a log needs them.
Rights granted_rights(Rights rights);

}  // namespace edgelog::ops::applying
