#pragma once
// Devices and sites as records of edgelog.devices and edgelog.watch (docs/internals/formats.md, "Watch").
#include "ops/devices/registry.h"

namespace edgelog::ops {

std::string device_row(const Registry& registry, std::string_view site_name, const Site& site, const Device& device);
std::string site_row(const Site& site);

// The record of `edgelog device set`. No site's name is empty, so its key cannot be a device's.
inline constexpr std::string_view interval_prefix = "/set/";
std::string interval_row(std::string_view site, std::int64_t interval_ms);
// Returns whether the record is such a setting.
bool read_interval_row(Registry& registry, json::Reader& reader, const EventView& record);

// Takes any record of edgelog.devices. A row replaces its device, and a tombstone removes it. Returns the device, or
// null if there is none afterwards.
Device* read_device_row(Registry& registry, json::Reader& reader, const EventView& record);
// Ignores the other records of edgelog.watch.
void read_site_row(Registry& registry, json::Reader& reader, const EventView& record);

}  // namespace edgelog::ops
