#pragma once
// Fetches the latest values of devices from their events, so that the reader's rights and the retention apply.
#include <span>

#include "cli/devices/device_list.h"
#include "cli/kafka/cluster.h"

namespace edgelog::cli {

// Fills in the readings of the rows. After an error, or Code::timeout at `deadline`, some are missing.
Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline = never);

}  // namespace edgelog::cli
