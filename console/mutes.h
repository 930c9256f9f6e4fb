#pragma once
// The mutes that concern a device or an alarm. Every answer that has one of them says so in the same way.
#include "ops/devices/device_list.h"

namespace edgelog::ops::console {

// Those of its own alarms, and those of all alarms of its site.
std::vector<Mute> mutes_of(const Snapshot& snapshot, const DeviceRow& device);
// Those that are meant for such an alarm, also if this one was sent before they began.
std::vector<Mute> mutes_of(const Snapshot& snapshot, const Notice& alarm);
// As the member `mutes`, each with the `id` by which it can be ended.
void put_mutes(Document& out, std::span<const Mute> mutes);

}  // namespace edgelog::ops::console
