#include "edge-agent/agent/hubs/entity_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/json/builder.h"
#include "edge-agent/agent/hubs/entity_privacy.h"
#include "edge-agent/agent/mapping.h"
#include "edge-agent/agent/mapping_secrets.h"
#include "edge-agent/agent/mapping_types.h"

namespace edgelog::agent {
namespace {

struct EntityClass {
  std::string_view name, field, stream = entities_stream;
};

// clang-format off
constexpr EntityClass binary_classes[] = {
    {"smoke", "smoke", "alarms"}, {"gas", "gas", "alarms"}, {"carbon_monoxide", "carbon_monoxide", "alarms"},
    {"heat", "heat_alarm", "alarms"}, {"moisture", "water_leak", "alarms"}, {"tamper", "tamper", "alarms"},
    {"door", "open", "doors"}, {"garage_door", "open", "doors"}, {"window", "open", "doors"},
    {"opening", "open", "doors"}, {"garage", "open", "doors"}, {"gate", "open", "doors"},
    {"motion", "occupied", "motion"}, {"occupancy", "occupied", "motion"}, {"presence", "occupied", "motion"},
    {"battery", "battery_low"}};

constexpr EntityClass measured_classes[] = {
    {"temperature", "temperature_c", "climate"}, {"setpoint", "setpoint_c", "climate"},
    {"humidity", "humidity_percent", "climate"}, {"moisture", "soil_moisture_percent", "climate"},
    {"pressure", "pressure_hpa", "climate"}, {"atmospheric_pressure", "pressure_hpa", "climate"},
    {"carbon_dioxide", "co2_ppm", "climate"},
    {"power", "power_w", "energy"}, {"apparent_power", "apparent_power_va", "energy"},
    {"reactive_power", "reactive_power_var", "energy"}, {"voltage", "voltage_v", "energy"},
    {"current", "current_a", "energy"}, {"frequency", "frequency_hz", "energy"}, {"energy", "energy_wh", "energy"},
    {"gas", "volume_m3", "energy"}, {"water", "volume_m3", "water"}, {"volume_flow_rate", "flow_m3h", "water"},
    {"illuminance", "illuminance_lux"}, {"battery", "battery_percent"}, {"signal_strength", "rssi_dbm"}};

// In a field with this ending, a value of this unit is (value + offset) * factor.
struct EntityUnit {
  std::string_view ending, name;
  double factor = 1, offset = 0;
};
constexpr EntityUnit entity_units[] = {
    {"_c", "°C"}, {"_c", "C"}, {"_c", "°F", 5.0 / 9, -32}, {"_c", "F", 5.0 / 9, -32}, {"_c", "K", 1, -273.15},
    {"_percent", "%"}, {"_ppm", "ppm"}, {"_lux", "lx"}, {"_lux", "Lux"}, {"_lux", "lux"}, {"_dbm", "dBm"},
    {"_hpa", "hPa"}, {"_hpa", "mbar"}, {"_hpa", "Pa", 0.01}, {"_hpa", "kPa", 10}, {"_hpa", "cbar", 10},
    {"_hpa", "bar", 1000}, {"_hpa", "mmHg", 1.333223874}, {"_hpa", "inHg", 33.86389}, {"_hpa", "psi", 68.94757},
    {"_w", "W"}, {"_w", "mW", 0.001}, {"_w", "kW", 1000}, {"_w", "MW", 1e6},
    {"_va", "VA"}, {"_va", "kVA", 1000}, {"_var", "var"}, {"_var", "kvar", 1000},
    {"_v", "V"}, {"_v", "mV", 0.001}, {"_v", "kV", 1000}, {"_a", "A"}, {"_a", "mA", 0.001}, {"_hz", "Hz"},
    {"_wh", "Wh"}, {"_wh", "mWh", 0.001}, {"_wh", "kWh", 1000}, {"_wh", "MWh", 1e6}, {"_wh", "GWh", 1e9},
    {"_wh", "J", 1 / 3600.0}, {"_wh", "kJ", 1e3 / 3600}, {"_wh", "MJ", 1e6 / 3600}, {"_wh", "GJ", 1e9 / 3600},
    {"_m3", "m³"}, {"_m3", "L", 0.001}, {"_m3", "gal", 0.003785411784}, {"_m3", "ft³", 0.028316846592},
    {"_m3", "CCF", 2.8316846592},
    {"_m3h", "m³/h"}, {"_m3h", "L/h", 0.001}, {"_m3h", "L/min", 0.06}, {"_m3h", "L/s", 3.6},
    {"_m3h", "gal/min", 0.22712470704}};
// clang-format on

const EntityClass* find_class(std::span<const EntityClass> classes, std::string_view name) {
  const auto found = std::ranges::find(classes, name, &EntityClass::name);
  return found == classes.end() ? nullptr : &*found;
}

// Each function for a domain writes its fields, and returns the stream.
class EntityWriter {
 public:
  EntityWriter(const EntitiesRule& rule, const Attributes& entity)
      : rule_(rule), entity_(entity), state_(entity.get("state")) {}

  std::string_view binary(const EntityEvent& named) {
    const EntityClass* const known = find_class(binary_classes, entity_.get("device_class"));
    if (known == nullptr || (known->stream == "alarms" && detects(rule_, entity_, named) != Detects::yes))
      return other();
    if (state_ != "on" && state_ != "off") return other(known->stream);
    value_.boolean(known->field, state_ == "on");
    if (state_ == "on" && entity_.has("off_delay")) value_.boolean("momentary", true);
    return known->stream;
  }

  std::string_view cover() {
    const EntityClass* const known = find_class(binary_classes, entity_.get("device_class"));
    if (known == nullptr || known->field != "open") return other();
    if (fits_any({"open", "opening", "closing", "closed"}, state_))
      value_.boolean("open", !fits_any({"closed"}, state_));
    return other(known->stream);
  }

  std::string_view sensor(std::string_view name) {
    const std::string_view unit = entity_.get("unit_of_measurement");
    const bool is_described =
        entity_.has("device_class") || (unit != "°" && (!unit.empty() || entity_.has("state_class")));
    if (!is_described && looks_private(name, state_)) {
      value_.text("state", "hidden");
      return entities_stream;
    }
    const EntityClass* const known = find_class(measured_classes, entity_.get("device_class"));
    if (known == nullptr) return other();
    const bool is_of_device = entity_.get("entity_category") == "diagnostic";  // its processor, or its battery
    const std::string_view stream = is_of_device ? entities_stream : known->stream;
    const std::string_view field = is_of_device && known->name == "temperature" ? "device_temperature_c" : known->field;
    // Heating systems give differences in kelvin.
    if (rule_.literal && (unit == "K" || is_amount_without_total(entity_))) return other(stream);
    return measurement(field, "state", unit) ? stream : other(stream);
  }

  std::string_view climate() {
    if (state_ == "unavailable" || state_ == "unknown") return other("climate");
    value_.text("mode", state_);
    const auto reading = [&](std::string_view field, std::string_view attribute, std::string_view unit) {
      if (measurement(field, attribute, unit)) used_.emplace_back(attribute);
    };
    reading("temperature_c", "+current_temperature", entity_.get("temperature_unit"));
    reading("setpoint_c", "+temperature", entity_.get("temperature_unit"));
    reading("humidity_percent", "+current_humidity", "%");
    if (entity_.has("hvac_action")) value_.text("running", entity_.get("hvac_action"));
    return "climate";
  }

  std::string_view other(std::string_view stream = entities_stream) {
    value_.text("state", state_);
    if (state_ == "unavailable") value_.boolean("online", false);
    if (entity_.has("event_type")) value_.text("action", entity_.get("event_type"));
    const auto number = entity_.has("unit_of_measurement") ? state_as_number(state_) : as_measurement(state_);
    if (number) value_.raw("value", *number);
    if (number && entity_.has("unit_of_measurement")) value_.text("unit", entity_.get("unit_of_measurement"));
    return stream;
  }

  std::string finish() {
    json::Builder extra;
    for (const auto& [name, written] : entity_.values)
      if (name.starts_with('+') && !listed(used_, name)) extra.raw(std::string_view(name).substr(1), written);
    if (const std::string members = extra.json(); members != "{}") value_.raw("extra", members);
    return value_.json();
  }

 private:
  // False: it is no number, or its unit is not one of this field.
  bool measurement(std::string_view field, std::string_view attribute, std::string_view unit) {
    const auto* const known = std::ranges::find_if(
        entity_units, [&](const EntityUnit& one) { return one.name == unit && field.ends_with(one.ending); });
    const auto number = text::to_number<double>(state_as_number(entity_.get(attribute)).value_or(""));
    if (known == std::end(entity_units) || !number) return false;
    const bool is_ours = known->factor == 1 && known->offset == 0;
    const double converted = is_ours ? *number : std::round((*number + known->offset) * known->factor * 1000) / 1000;
    if (std::isfinite(converted)) value_.raw(field, fmt::format("{}", converted));
    return std::isfinite(converted);
  }

  const EntitiesRule& rule_;
  const Attributes& entity_;
  const std::string_view state_;
  json::Builder value_;
  std::vector<std::string> used_;
};

}  // namespace

Attributes Attributes::decode(std::string_view entries) {
  Attributes all;
  for (std::string_view name, value; InputNotes::next_entry(entries, name, value);) all.set(name, value);
  return all;
}

std::string Attributes::encode() const {
  std::string entries;
  for (const auto& [name, value] : values) entries += InputNotes::entry(name, value);
  return entries;
}

std::string_view Attributes::get(std::string_view name) const {
  const auto found = values.find(name);
  return found == values.end() ? std::string_view() : found->second;
}

std::optional<std::string> state_as_number(std::string_view state) {
  const std::string sign = state.starts_with('-') ? "-" : "";
  if (state.starts_with('-') || state.starts_with('+')) state.remove_prefix(1);
  if (state.empty() || !text::is_digit(state.front())) return std::nullopt;
  while (state.size() > 1 && state.front() == '0' && text::is_digit(state[1])) state.remove_prefix(1);
  return as_measurement(sign + std::string(state));
}

bool is_amount_without_total(const Attributes& sensor) {
  return fits_any({"energy", "gas", "water"}, sensor.get("device_class")) &&
         !fits_any({"total", "total_increasing"}, sensor.get("state_class"));
}

// Home Assistant has one class for a boiler's flame and a fire, and one for rain and leaks.
Detects detects(const EntitiesRule& rule, const Attributes& binary_sensor, const EntityEvent& named) {
  const EntityClass* const known = find_class(binary_classes, binary_sensor.get("device_class"));
  if (known == nullptr || known->stream != "alarms" || fits_any(rule.not_detectors, named.key())) return Detects::no;
  // The ids of its announcement are its key under homeassistant-3.
  const EntityEvent by_ids{std::string(binary_sensor.get("device")), std::string(binary_sensor.get("sensor"))};
  if (fits_any(rule.detectors, named.key()) || fits_any(rule.detectors, by_ids.key())) return Detects::yes;
  if (!named.former_key.empty() && fits_any(rule.detectors, named.former_key)) return Detects::yes;
  if (known->name == "heat" && rule.literal)
    return binary_sensor.get("topic").ends_with("/Heat_Alarm/Heat_sensor_status") ? Detects::yes : Detects::undecided;
  if (known->name != "moisture") return Detects::yes;
  const std::string name = named.sensor.empty() ? named.device : '.' + named.sensor;
  const bool is_rain = fits_any({"*.rain", "*_rain", "*.raining", "*_raining", "*.rain_state*", "*_rain_state*",
                                 "*.rain_sensor", "*_rain_sensor"},
                                name);
  if (!rule.literal) return is_rain ? Detects::no : Detects::yes;
  return is_rain || fits_any({"*.rain_detected", "*_rain_detected", "*.regen", "*_regen"}, name) ? Detects::undecided
                                                                                                 : Detects::yes;
}

void describe_entity(const EntitiesRule& rule, std::string_view domain, const Attributes& entity, EntityEvent& event) {
  EntityWriter writer(rule, entity);
  if (domain == "binary_sensor")
    event.stream = writer.binary(event);
  else if (domain == "sensor")
    event.stream = writer.sensor(event.sensor.empty() ? event.device : event.sensor);
  else if (domain == "climate")
    event.stream = writer.climate();
  else if (domain == "cover")
    event.stream = writer.cover();
  else
    event.stream = writer.other(domain == "lock" ? "locks" : entities_stream);
  event.value = writer.finish();
}

bool is_measured_class(std::string_view device_class) { return find_class(measured_classes, device_class) != nullptr; }

}  // namespace edgelog::agent
