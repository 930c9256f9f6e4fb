#pragma once
// Checks what a person enters about a replacement against the meter's readings, before it is stored. Pure.
#include "common/base/result.h"
#include "common/meter/counter.h"

namespace edgelog::meter {

// Returns `told`, with a time within the jump at which it counts. `readings` ascend, and `others` are the meter's
// stored replacements. Code::invalid: it fits no jump, or another one has that jump. The text names no reading.
Result<Replacement> place_replacement(Replacement told, std::span<const Reading> readings, std::string_view field,
                                      std::span<const Replacement> others);

}  // namespace edgelog::meter
