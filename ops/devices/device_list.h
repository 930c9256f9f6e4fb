#pragma once
// Filters, sorts and describes devices, for `edgelog device list` and the console.
#include <set>

#include "ops/devices/registry.h"
#include "ops/model/document.h"
#include "ops/model/happened.h"
#include "ops/model/listing.h"
#include "ops/model/scope.h"

namespace edgelog::ops {

// In order of urgency. While a site is away or silent as a whole, nothing is said about its single devices.
enum class DeviceState : std::uint8_t { ok, learning, site_away, site_silent, silent, offline };
inline constexpr std::string_view device_state_names[] = {"ok",          "learning", "site_away",
                                                          "site_silent", "silent",   "offline"};

// The latest value of one field.
struct Reading {
  std::string name, topic;
  json::Kind kind = json::Kind::null;
  std::string text;  // a string without its quotes; anything else as the device wrote it
  std::int64_t time_ms = 0;
  std::string key = {}, field = {};  // of its event; `name` also tells apart the keys of one device
  Happened happened = {};
  std::string beyond = {};  // the title of a limit that it is beyond, whether or not that has raised its alarm yet

  json::Field as_field() const { return {field, {kind, text, text}}; }
};

struct DeviceAlarm {
  std::string id, title;
};

// A copy of a device that no longer depends on the registry.
struct DeviceRow {
  std::string site, agent;
  Device device;  // all its keys together
  DeviceState state = DeviceState::ok;
  std::vector<Source> sources;                                    // of each of device.latest
  std::vector<std::string> keys;                                  // likewise, with the site
  std::int64_t silent_after_ms = unknown, interval_ms = unknown;  // see WholeDevice
  std::vector<std::string> silent_keys;                           // of a device that has several
  std::vector<Reading> readings;  // empty until they are fetched, and once retention has deleted the events
  std::vector<DetectorRow> detectors = {};
  bool readings_unreadable = false;      // The log has not delivered some of them.
  std::vector<DeviceAlarm> alarms = {};  // the open ones
  DeviceName given = {};

  std::string key() const { return site + '/' + device.name; }
  // Whether a rule watches this value, and the device goes on sending without it.
  bool has_lost(const Reading& reading) const;
  std::string_view state_name() const { return device_state_names[static_cast<std::size_t>(state)]; }
};

// The filter that is counted only when it is shown, since it costs a search for each key.
inline constexpr std::string_view detectors_filter = "detectors";

struct DeviceQuery {
  ListQuery list;    // its text is a part of the key, the name or the room
  std::string site;  // empty: all
  std::size_t rows_max = SIZE_MAX;
  std::string key = {};  // empty: all
  // For a viewer: leaves out the sites that the snapshot lacks, and the devices of which another agent has told.
  const View* view = nullptr;
  const Notices* alarms = nullptr;  // the open ones; a device that has any needs attention first
};

// Valid while the registry does not change.
struct DeviceListing {
  struct Entry {
    std::int64_t rank, order;
    const Registry::Sites::value_type* site;
    std::string_view name;
    std::int64_t interval_ms;
    std::vector<const Device*> keys;
    std::vector<DeviceAlarm> alarms = {};
  };
  std::vector<Entry> entries;  // the first `rows_max`
  std::int64_t matching = 0;
  std::vector<std::pair<std::string_view, std::int64_t>> counts;  // how many each filter would show
};

// `sites` are those of a snapshot. Code::invalid names the filters or figures that exist.
Result<DeviceListing> list(const Registry& registry, const std::vector<SiteDevices>& sites, const DeviceQuery& query);
DeviceRow row_of(const Registry& registry, const std::vector<SiteDevices>& sites, const DeviceListing::Entry& entry);

// Adds the fields of an event to the readings, replacing those of the same name.
void add_readings(std::vector<Reading>& readings, json::Reader& reader, const Event& event, const std::string& topic);
// Appends the readings of one of the row's keys.
void add_key_readings(DeviceRow& row, const std::string& key, std::vector<Reading> readings);
// Whether the rule is a limit on this reading's field, which its value is beyond.
bool is_beyond(const DeviceRule& rule, const Reading& reading);
// Tries the limits on the row's readings, and sets their `beyond`.
void try_limits(const Rules& rules, DeviceRow& row);
// temperature_c=21.5 open=true
std::string readings_text(const std::vector<Reading>& readings);

void describe(Document& out, const DeviceRow& row);

}  // namespace edgelog::ops
