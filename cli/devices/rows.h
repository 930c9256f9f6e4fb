#pragma once
// Devices and sites as records of edgelog.devices and edgelog.watch (docs/formats.md, "Watch").
#include "cli/devices/registry.h"

namespace edgelog::cli {

std::string device_row(const Registry& registry, std::string_view site_name, const Site& site, const Device& device);
std::string site_row(const Site& site);

// A row replaces its device, and a tombstone removes it. Returns the device, or null if there is none afterwards.
Device* read_device_row(Registry& registry, json::Reader& reader, const EventView& record);
// Ignores the other records of edgelog.watch.
void read_site_row(Registry& registry, json::Reader& reader, const EventView& record);

}  // namespace edgelog::cli
