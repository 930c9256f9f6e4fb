#pragma once
// What needs attention. There is one alert of each kind, however many agents or topics it concerns.
#include "cli/model/snapshot.h"

namespace edgelog::cli {

inline constexpr std::int64_t lagging_after_ms = 5 * 60'000;

// The critical ones first.
std::vector<Alert> alerts_of(const Snapshot& snapshot);

}  // namespace edgelog::cli
