#pragma once
// Commands from a service to the devices of a site, through the real cores of gateway and agent (tests/sim/README.md).
#include "tests/sim/kind.h"

namespace edgelog::sim::commanding {

Kind kind();

}  // namespace edgelog::sim::commanding
