#pragma once
// What a caretaker can change. Each function checks a request's JSON against what the visitor may see, and returns the
// one record that it asks for. Api writes that record once the audit trail has the act.
#include "console/visit.h"
#include "ops/model/object.h"

namespace edgelog::ops::console {

Result<Act> plan_acknowledgement(Visit& visit, const Object& form);
Result<Act> plan_mute(Visit& visit, const Object& form);
Result<Act> plan_unmute(Visit& visit, const Object& form);
Result<Act> plan_name(Visit& visit, const Object& form);
Result<Act> plan_limit(Visit& visit, const Object& form);
Result<Act> plan_unlimit(Visit& visit, const Object& form);

}  // namespace edgelog::ops::console
