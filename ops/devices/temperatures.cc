#include "ops/devices/temperatures.h"

#include <fmt/core.h>

#include <cmath>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::ops {
namespace {

// In °C. Two thermometers in one room's air differ by no more than the spread.
constexpr double cold_below_setpoint = 2, air_spread = 8, usual_air = 20, air_max = 45, room_setpoint_min = 12;

using RoomRows = std::vector<const DeviceRow*>;

std::vector<Thermometer> numbers_of(const DeviceRow& row, std::string_view field) {
  std::vector<Thermometer> found;
  for (const Reading& reading : row.readings)
    if (reading.field == field && reading.kind == json::Kind::number)
      if (const auto value = text::to_number<double>(reading.text); value && std::isfinite(*value))
        found.push_back({&row, &reading, *value});
  return found;
}

// Of the same key. A device with one thermometer may also send each field under a key of its own.
const Reading* reading_beside(const Thermometer& one, std::string_view field) {
  const Reading* found = nullptr;
  for (const Reading& reading : one.device->readings) {
    if (reading.field != field) continue;
    if (reading.key == one.reading->key) return &reading;
    found = &reading;
  }
  return found && numbers_of(*one.device, "temperature_c").size() == 1 ? found : nullptr;
}

std::optional<double> own_setpoint(const Thermometer& one) {
  const Reading* const reading = reading_beside(one, "setpoint_c");
  return reading && reading->kind == json::Kind::number ? text::to_number<double>(reading->text) : std::nullopt;
}

bool heats(const Thermometer& one) {
  const Reading* const reading = reading_beside(one, "mode");
  const std::string mode = reading ? text::lower_case(reading->text) : "";
  return std::ranges::none_of(std::array{"off", "cool", "dry", "fan"},
                              [&mode](const char* word) { return mode.starts_with(word); });
}

bool is_room_thermostat(const Thermometer& one) {
  const double setpoint = own_setpoint(one).value_or(0);
  return setpoint >= room_setpoint_min && setpoint < air_max;
}

bool may_measure_air(const Thermometer& one) {
  return is_room_thermostat(one) || (one.value > 0 && one.value < air_max);
}

bool is_present(const Thermometer& one) {
  return one.device->state < DeviceState::silent && !one.device->has_lost(*one.reading);
}

// A thermostat measures the air. Without one, it is the thermometer that reads most like a room.
std::optional<double> air_level(std::span<const Thermometer> all) {
  if (all.empty()) return std::nullopt;
  const Thermometer& best = *std::ranges::min_element(all, {}, [](const Thermometer& one) {
    return std::tuple(!may_measure_air(one), !is_room_thermostat(one), std::abs(one.value - usual_air));
  });
  return may_measure_air(best) ? std::optional(best.value) : std::nullopt;
}

Temperature temperature_of(std::vector<Thermometer> sensors, bool is_room) {
  const bool has_present = std::ranges::any_of(sensors, is_present);
  Temperature temperature{is_room, std::move(sensors)};
  double count = 0;
  for (const Thermometer& one : temperature.sensors) {
    if (has_present && !is_present(one)) continue;
    temperature.value += (one.value - temperature.value) / ++count;
    temperature.event_ms = std::max(temperature.event_ms, one.reading->happened.at_ms);
  }
  return temperature;
}

void compare_with(Temperature& temperature, std::optional<double> setpoint, bool is_heated) {
  temperature.setpoint = setpoint;
  temperature.is_cold =
      is_heated && setpoint && std::round(10 * (*setpoint - temperature.value)) >= 10 * cold_below_setpoint;
}

Temperature alone(const Thermometer& one) {
  Temperature temperature = temperature_of({one}, false);
  compare_with(temperature, own_setpoint(one), heats(one));
  return temperature;
}

// A room goes by the lowest setpoint of those that heat. A fridge's is not among them.
void compare_with_setpoints(Temperature& room, const RoomRows& rows) {
  std::vector<Thermometer> setpoints;
  for (const DeviceRow* row : rows)
    if (numbers_of(*row, "temperature_c").empty() || std::ranges::count(room.sensors, row, &Thermometer::device) > 0)
      std::ranges::copy(numbers_of(*row, "setpoint_c"), std::back_inserter(setpoints));
  if (setpoints.empty()) return;
  const Thermometer lowest =
      std::ranges::min(setpoints, {}, [](const Thermometer& one) { return std::pair(!heats(one), one.value); });
  compare_with(room, lowest.value, heats(lowest));
}

void add_room(const RoomRows& rows, bool is_room, std::vector<Temperature>& found) {
  std::vector<Thermometer> all, air;
  for (const DeviceRow* row : rows) std::ranges::copy(numbers_of(*row, "temperature_c"), std::back_inserter(all));
  const std::optional<double> level = is_room ? air_level(all) : std::nullopt;
  for (const Thermometer& one : all) {
    if (level && may_measure_air(one) && std::abs(one.value - *level) <= air_spread)
      air.push_back(one);
    else
      found.push_back(alone(one));
  }
  if (!air.empty()) compare_with_setpoints(found.emplace_back(temperature_of(std::move(air), true)), rows);
}

}  // namespace

std::vector<Temperature> temperatures_of(std::span<const DeviceRow> rows) {
  std::map<std::pair<std::string_view, std::string>, RoomRows> rooms;
  for (const DeviceRow& row : rows) rooms[{row.site, text::lower_case(row.given.room)}].push_back(&row);
  std::vector<Temperature> found;
  for (const auto& [place, of_room] : rooms) add_room(of_room, !place.second.empty(), found);
  return found;
}

void describe(Document& out, const Temperature& temperature) {
  out.put("room", temperature.sensors.front().device->given.room);
  out.put("is_room", temperature.is_room);
  out.put_json("temperature_c", std::isfinite(temperature.value) ? fmt::format("{:.12g}", temperature.value) : "null");
  out.put("event_ms", temperature.event_ms);
  if (temperature.setpoint) out.put_json("setpoint_c", fmt::format("{}", *temperature.setpoint));
  out.put("cold", temperature.is_cold);
  out.put_rows("sensors", temperature.sensors, [&out](const Thermometer& one) {
    out.put("device", one.device->key());
    out.put("name", one.reading->name);
  });
}

}  // namespace edgelog::ops
