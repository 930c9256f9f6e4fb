#include "edge-agent/mapping/hubs/entity_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/json/builder.h"
#include "edge-agent/mapping/hubs/entity_privacy.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/mapping_types.h"
#include "edge-agent/mapping/model_fields.h"
#include "edge-agent/mapping/units.h"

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
// clang-format on

const EntityClass* find_class(std::span<const EntityClass> classes, std::string_view name) {
  const auto found = std::ranges::find(classes, name, &EntityClass::name);
  return found == classes.end() ? nullptr : &*found;
}

// By its key, by the ids of its announcement, or by its key before a rename.
bool is_named_in(const std::vector<std::string>& keys, const Attributes& entity, const EntityEvent& named) {
  if (keys.empty()) return false;
  const EntityEvent by_ids{std::string(entity.get("device")), std::string(entity.get("sensor"))};
  return fits_any(keys, named.key()) || fits_any(keys, by_ids.key()) ||
         (!named.former_key.empty() && fits_any(keys, named.former_key));
}

bool is_thermostat_temperature(const Attributes& sensor) {
  return sensor.get("part") == "temperature" || sensor.get("part") == "setpoint";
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

  std::string_view sensor(const EntityEvent& named) {
    const std::string_view name = named.sensor.empty() ? named.device : named.sensor;
    std::string_view unit = entity_.get("unit_of_measurement");
    if (unit.empty() && is_thermostat_temperature(entity_)) unit = rule_.temperature_unit;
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
    std::string_view field = is_of_device && known->name == "temperature" ? "device_temperature_c" : known->field;
    if (field == "energy_wh" && is_named_in(rule_.returned, entity_, named)) field = "energy_returned_wh";
    if (is_amount_of_period(rule_, entity_, named)) return other(stream);
    // Heating systems give differences in kelvin.
    if (unit == "K" || is_amount_without_total(entity_)) return other(stream);
    return measurement(field, "state", unit) ? stream : other(stream);
  }

  std::string_view climate() {
    if (state_ == "unavailable" || state_ == "unknown") return other("climate");
    value_.text("mode", state_);
    const auto reading = [&](std::string_view field, std::string_view attribute, std::string_view its_unit) {
      if (measurement(field, attribute, its_unit)) used_.emplace_back(attribute);
    };
    const std::string_view unit =
        entity_.has("temperature_unit") ? entity_.get("temperature_unit") : rule_.temperature_unit;
    reading("temperature_c", "+current_temperature", unit);
    reading("setpoint_c", "+temperature", unit);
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
    const Unit* const known = find_hub_unit(field, unit);
    const auto number = text::to_number<double>(state_as_number(entity_.get(attribute)).value_or(""));
    if (known == nullptr || !number) return false;
    const double converted = known->convert(*number);
    if (!is_possible_reading(field, converted)) return false;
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

bool is_amount_of_period(const EntitiesRule& rule, const Attributes& sensor, const EntityEvent& named) {
  return sensor.has("last_reset") && fits_any({"energy", "gas", "water"}, sensor.get("device_class")) &&
         fits_any({"total"}, sensor.get("state_class")) && !is_named_in(rule.counters, sensor, named);
}

bool lacks_temperature_unit(const EntitiesRule& rule, const Attributes& sensor) {
  return is_thermostat_temperature(sensor) && sensor.get("unit_of_measurement").empty() &&
         rule.temperature_unit.empty();
}

// Home Assistant has one class for a boiler's flame and a fire, and one for rain and leaks.
Detects detects(const EntitiesRule& rule, const Attributes& binary_sensor, const EntityEvent& named) {
  const EntityClass* const known = find_class(binary_classes, binary_sensor.get("device_class"));
  if (known == nullptr || known->stream != "alarms" || fits_any(rule.not_detectors, named.key())) return Detects::no;
  if (is_named_in(rule.detectors, binary_sensor, named)) return Detects::yes;
  if (known->name == "heat")
    return binary_sensor.get("topic").ends_with("/Heat_Alarm/Heat_sensor_status") ? Detects::yes : Detects::undecided;
  if (known->name != "moisture") return Detects::yes;
  const std::string name = named.sensor.empty() ? named.device : '.' + named.sensor;
  const bool is_rain =
      fits_any({"*.rain", "*_rain", "*.raining", "*_raining", "*.rain_state*", "*_rain_state*", "*.rain_sensor",
                "*_rain_sensor", "*.rain_detected", "*_rain_detected", "*.regen", "*_regen"},
               name);
  return is_rain ? Detects::undecided : Detects::yes;
}

void describe_entity(const EntitiesRule& rule, std::string_view domain, const Attributes& entity, EntityEvent& event) {
  EntityWriter writer(rule, entity);
  if (domain == "binary_sensor")
    event.stream = writer.binary(event);
  else if (domain == "sensor")
    event.stream = writer.sensor(event);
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
