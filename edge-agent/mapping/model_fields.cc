#include "edge-agent/mapping/model_fields.h"

#include <algorithm>
#include <limits>

namespace edgelog::agent {
namespace {

constexpr double unlimited_reading = std::numeric_limits<double>::max();

struct ModelNumber {
  std::string_view name;
  double least = -unlimited_reading, most = unlimited_reading;
};

// clang-format off
constexpr std::string_view model_booleans[] = {
    "online", "open", "occupied", "heating", "battery_low", "smoke", "gas", "carbon_monoxide", "heat_alarm",
    "water_leak", "tamper", "duress", "momentary", "test"};
constexpr std::string_view model_texts[] = {
    "state", "event", "action", "result", "method", "direction", "person", "person_name", "card", "reader", "reason",
    "mode", "running"};
// A wet humidity sensor and a new battery read a little above 100.
constexpr ModelNumber model_numbers[] = {
    {"temperature_c", -273, 3000}, {"setpoint_c", -273, 3000}, {"dew_point_c", -273, 100},
    {"device_temperature_c", -273, 200}, {"humidity_percent", 0, 110}, {"soil_moisture_percent", 0, 110},
    {"valve_percent", 0, 100}, {"battery_percent", 0, 110}, {"co2_ppm", 0}, {"illuminance_lux", 0}, {"pressure_hpa"},
    {"power_w"}, {"voltage_v"}, {"current_a"}, {"energy_wh"}, {"energy_returned_wh"}, {"volume_m3"}, {"flow_m3h"},
    {"rssi_dbm"}, {"count"}, {"value"}};
// clang-format on

}  // namespace

std::optional<JsonKind> kind_in_model(std::string_view field) {
  if (std::ranges::count(model_booleans, field) > 0) return JsonKind::boolean;
  if (std::ranges::count(model_texts, field) > 0) return JsonKind::string;
  if (std::ranges::count(model_numbers, field, &ModelNumber::name) > 0) return JsonKind::number;
  return std::nullopt;
}

bool is_possible_reading(std::string_view field, double value) {
  const ModelNumber* known = std::ranges::find(model_numbers, field, &ModelNumber::name);
  return known == std::end(model_numbers) || (value >= known->least && value <= known->most);
}

}  // namespace edgelog::agent
