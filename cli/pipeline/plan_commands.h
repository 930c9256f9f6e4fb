#pragma once
// No wildcard writes a topic for commands, so the workers' logins get those of the folder's queries by name.
#include "cli/pipeline/plan.h"

namespace edgelog::ops::applying {

Status plan_command_rights(const Planning& planning, Plan& plan);

}  // namespace edgelog::ops::applying
