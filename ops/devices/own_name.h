#pragma once
// The key of a UniFi door or a LoRaWAN device is an id, and each of its events says what people call it.
#include "ops/model/event.h"

namespace edgelog::ops {

// Empty unless the event names its device. It comes from a field `name`, so it counts as personal.
std::string own_name_in(const Event& event);

}  // namespace edgelog::ops
