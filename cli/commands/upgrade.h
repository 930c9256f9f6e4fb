#pragma once
// `edgelog fleet sign` and `edgelog fleet upgrade`; cli/fleet does the work.
#include "cli/commands/call.h"

namespace edgelog::ops::cli {

Status fleet_sign(Call& call);
Status fleet_upgrade(Call& call);

}  // namespace edgelog::ops::cli
