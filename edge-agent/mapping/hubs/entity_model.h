#pragma once
// Makes an event of our model (docs/reference/event-model.md) from the state of one of Home Assistant's entities.
// Source: its device classes of sensors and binary sensors. Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {

struct EntitiesRule;

inline constexpr std::string_view entities_stream = "homeassistant";  // for all that has no topic of its own

// Texts by Home Assistant's names for them, such as `state`, `device_class` and `unit_of_measurement`.
struct Attributes {
  InputNotes::Values values;

  static Attributes decode(std::string_view entries);
  std::string encode() const;
  std::string_view get(std::string_view name) const;  // empty: there is none
  bool has(std::string_view name) const { return values.contains(name); }
  void set(std::string_view name, std::string_view value) { values[std::string(name)] = value; }
};

struct EntityEvent {
  std::string device, sensor;  // the key, of which the second part may be empty
  std::string stream = {}, value = {};
  std::string time = {};  // as the hub writes it
  std::string hub = {};   // empty: the device speaks for itself
  bool old = false;       // the server had retained it before the agent first looked
  // A key under which `detectors` named it before its device was renamed.
  std::string former_key = {};

  std::string key() const { return sensor.empty() ? device : device + '/' + sensor; }
};

// What a message means. Nothing has changed until its notes are applied, so it can be read again.
struct EntityStep {
  struct HubStatus {
    std::string hub;
    std::optional<bool> online;  // nothing: somebody has cleared its status
  };
  std::vector<EntityEvent> events;
  std::string notes;  // entries of InputNotes
  std::optional<HubStatus> status;
  struct Rename {
    std::string from, to;
  };
  std::optional<Rename> rename = {};  // of a device
};

// Sets the event's stream and value. Attributes whose names begin with `+` are JSON, and go into `extra`.
void describe_entity(const EntitiesRule& rule, std::string_view domain, const Attributes& entity, EntityEvent& event);
// `undecided`: its class fits both a detector and something harmless, so only the installer can tell.
enum class Detects : std::uint8_t { no, undecided, yes };
Detects detects(const EntitiesRule& rule, const Attributes& binary_sensor, const EntityEvent& named);
// An amount of energy, gas or water that is not announced as a total, such as a forecast.
bool is_amount_without_total(const Attributes& sensor);
// Home Assistant's manual for sensors: a `total` with a `last_reset` holds what was used since then, and may begin
// again with each update. Its messages cannot tell such an amount from a counter, so only the installer can.
bool is_amount_of_period(const EntitiesRule& rule, const Attributes& sensor, const EntityEvent& named);
// A thermostat's temperature for which neither the announcement nor the mapping names a unit.
bool lacks_temperature_unit(const EntitiesRule& rule, const Attributes& sensor);
// The state as a number of JSON, also if it has a plus or leading zeros.
std::optional<std::string> state_as_number(std::string_view state);
// Whether the model has a number for sensors of this class.
bool is_measured_class(std::string_view device_class);

}  // namespace edgelog::agent
