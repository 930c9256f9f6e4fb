#pragma once
// What a room's temperature is: the mean of the thermometers that measure its air. Pure.
#include <span>

#include "ops/devices/device_list.h"

namespace edgelog::ops {

// Points into the rows.
struct Thermometer {
  const DeviceRow* device = nullptr;
  const Reading* reading = nullptr;
  double value = 0;
};

// That of a room, or of one thermometer that has no room or does not measure its air, such as a fridge's or a pipe's.
struct Temperature {
  bool is_room = false;
  std::vector<Thermometer> sensors;  // at least one
  double value = 0;                  // Silent sensors count only if all are silent.
  std::int64_t event_ms = unknown;   // of the newest reading in it
  std::optional<double> setpoint = {};
  bool is_cold = false;
};

// `rows` have their readings.
std::vector<Temperature> temperatures_of(std::span<const DeviceRow> rows);
void describe(Document& out, const Temperature& temperature);

}  // namespace edgelog::ops
