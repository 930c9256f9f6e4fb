#pragma once
// A UniFi door's key is an id, and each of its events says what people call it.
#include "ops/model/event.h"

namespace edgelog::ops {

// Empty unless the event names its door. It comes from a field `name`, so it counts as personal.
std::string door_name_in(const Event& event);

}  // namespace edgelog::ops
