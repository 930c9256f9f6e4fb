#include "ops/devices/measurement.h"

#include <algorithm>

namespace edgelog::ops {
namespace {

// These make a reading whatever stands beside them.
constexpr std::string_view reading_fields[] = {"temperature_c", "humidity_percent", "co2_ppm",
                                               "decoded",       "fields",           "value"};
constexpr std::string_view usage_fields[] = {"event", "action", "result", "open", "occupied", "state", "on"};
// Settings, loads that rest while they are off, and what a device says of itself.
constexpr std::string_view incidental_numbers[] = {
    "setpoint_c",           "valve_percent", "brightness", "power_w",   "apparent_power_va",
    "reactive_power_var",   "power_factor",  "voltage_v",  "current_a", "battery_percent",
    "device_temperature_c", "link_quality",  "rssi_dbm",   "snr_db"};

bool has_name_among(const json::Field& field, std::span<const std::string_view> names) {
  return std::ranges::find(names, field.name) != names.end();
}

}  // namespace

bool is_measurement(std::string_view key, std::span<const json::Field> fields) {
  if (key.find("number.") != std::string_view::npos) return false;  // a setting in Home Assistant
  const auto has_any = [&](std::span<const std::string_view> names) {
    return std::ranges::any_of(fields, [&](const json::Field& field) { return has_name_among(field, names); });
  };
  const auto is_measured = [](const json::Field& field) {
    return field.value.kind == json::Kind::number && !has_name_among(field, incidental_numbers);
  };
  return has_any(reading_fields) || (!has_any(usage_fields) && std::ranges::any_of(fields, is_measured));
}

}  // namespace edgelog::ops
