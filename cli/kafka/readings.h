#pragma once
// Fetches the latest values of devices and alarms from their events, so that the reader's rights and the retention
// apply.
#include <span>

#include "cli/devices/device_list.h"
#include "cli/kafka/cluster.h"
#include "cli/model/notice.h"

namespace edgelog::cli {

// Fills in the readings of the rows. After an error, or Code::timeout at `deadline`, some are missing.
Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline = never);
// Gives each alarm the event that raised it, if the log still has it. Errors are as above.
Status fetch_alarm_events(Cluster& cluster, std::span<Notice> notices, Instant deadline = never);

}  // namespace edgelog::cli
