#pragma once
// Fetches the latest values of devices and alarms from their events, so that the reader's rights and the retention
// apply.
#include <span>

#include "ops/devices/device_list.h"
#include "ops/kafka/cluster.h"
#include "ops/model/notice.h"

namespace edgelog::ops {

// Fills in the readings of the rows. After an error, or Code::timeout at `deadline`, some rows are marked as
// unreadable.
Status fetch_readings(Cluster& cluster, std::span<DeviceRow> rows, Instant deadline = never);
// Gives each alarm the event that raised it, if the log still has it. Errors are as above. After `waits_until` it
// reads only what it can get at once.
Status fetch_alarm_events(Cluster& cluster, std::span<Notice> notices, Instant deadline = never,
                          Instant waits_until = never);

}  // namespace edgelog::ops
