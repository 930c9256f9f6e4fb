#pragma once
// Removes erased devices from the list of devices. A device is erased if requests of `edgelog erase` name its key
// alone, in each topic that it writes, up to its last event. So a flat's meter stays once it serves the next tenant.
#include "erase/request/request.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops::erasing {

// The list obeys no other request.
bool names_only_keys(const lake::Request& request);

struct ErasedDevices {
  std::vector<std::string> keys;
  std::vector<std::string> settings;  // The keys of the records with their names, rooms and intervals.
  std::vector<std::string> kept;      // Devices that a request names, but that have other events too.
};

// The cluster knows all topics.
Result<ErasedDevices> find_erased_devices(Cluster& cluster, const std::vector<lake::Request>& requests);
Status forget_devices(Cluster& cluster, const ErasedDevices& devices);

}  // namespace edgelog::ops::erasing
