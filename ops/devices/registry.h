#pragma once
// All devices by site, as `edgelog watch` keeps them and the console mirrors them. A million must fit in memory, so a
// device holds no values, only where its latest events are in the log.
#include <map>
#include <string>
#include <vector>

#include "ops/devices/detectors.h"
#include "ops/devices/names.h"
#include "ops/devices/rhythm.h"
#include "ops/model/watched.h"

namespace edgelog::ops {

// A partition that holds events.
struct Source {
  std::string topic;
  PartitionIndex partition;

  auto operator<=>(const Source&) const = default;
};

// The latest event with one set of fields. A sensor may send its temperature and its battery in separate events.
struct Latest {
  std::int64_t offset = 0;
  std::uint32_t source = 0;        // see Registry::source()
  std::uint32_t fields = 0;        // a hash of the topic and the fields' names
  std::int64_t mark_ms = unknown;  // see ReadingTime::mark_ms()
};

// How urgently the row in the log must be replaced.
enum class Change : std::uint8_t { none, figures, state };

// Why a device's silence matters even if it does not report regularly. Of several, the last counts.
enum class Duty : std::uint8_t { none, only_device, door_rule, detector, rule };
inline constexpr std::string_view duty_names[] = {"", "only_device", "door_rule", "detector", "rule"};

// One key of a device. Most devices have only one; see whole_device.h.
struct Device {
  static constexpr std::size_t latest_max = 8;
  static constexpr int low_battery_percent = 15;

  std::string name;            // without the site
  std::vector<Latest> latest;  // the newest last
  std::int64_t last_ms = unknown;
  std::int64_t heard_ms = 0;    // of its last event, by the site's clock
  std::int64_t written_ms = 0;  // of its row: by the site's clock in `watch`, by the wall clock in a mirror
  Rhythm rhythm;
  std::uint32_t sender = 0;  // sender_of() its last event; 0 if no agent's producer id is known
  std::int8_t battery_percent = unknown, battery_flag = unknown;
  std::uint16_t name_bytes = 0;  // see device_name_bytes()
  bool silent : 1 = false;
  bool offline : 1 = false;      // its last event said `online: false`
  bool only_online : 1 = false;  // the key tells nothing but whether the device is connected
  bool may_sleep : 1 = false;    // devices of its make disconnect between reports if they run on batteries
  bool is_hub : 1 = false;       // the key tells whether a hub is online
  bool via_hub : 1 = false;      // it is offline because its hub is
  Change change = Change::none;
  Duty duty = Duty::none;             // of its whole device
  std::int64_t battery_ms = unknown;  // the mark of the reading that told of its battery

  bool low_battery() const {
    return battery_flag > 0 || (battery_percent >= 0 && battery_percent <= low_battery_percent);
  }
};

// A site's clock runs only while an event of its devices would be noticed.
struct Site {
  static constexpr std::int64_t exempt = 0;

  std::vector<Device> devices;                                 // by name
  std::map<std::string, std::int64_t, std::less<>> intervals;  // by device, from `edgelog device set`; ms or exempt
  Rhythm rhythm;
  std::int64_t last_ms = unknown;
  std::int64_t clock_ms = 0;
  std::int64_t heard_ms = 0;  // of the last event of any device, by that clock
  bool present = false, overfull = false, state_changed = false;
  SiteDevices written;  // what its row in the log says
  std::int64_t written_ms = 0;
  bool duties_outdated = true;
};

class Registry {
 public:
  static constexpr std::size_t devices_max = 1'000'000, site_devices_max = 10'000, key_bytes_max = 512;
  using Sites = std::map<std::string, Site, std::less<>>;

  Sites& sites() { return sites_; }
  const Sites& sites() const { return sites_; }
  std::size_t size() const { return size_; }
  // Only the readers of the list fill this in. In `edgelog watch`, the alarms' thread has them.
  DetectorTable& detectors() { return detectors_; }
  const DetectorTable& detectors() const { return detectors_; }
  DeviceNames& names() { return names_; }
  const DeviceNames& names() const { return names_; }

  // The site's part of "site/device". Both may contain slashes, so it is the longest known site, else the first level.
  std::string_view site_of(std::string_view key) const;
  // These add what is missing, and return null beyond the limits.
  Site* site(std::string_view name);
  Device* device(Site& site, std::string_view name);
  bool has_devices_in(std::string_view topic) const;
  void erase(std::string_view key);

  std::uint32_t source_number(const Source& source);
  const Source& source(std::uint32_t number) const { return sources_[number]; }

 private:
  Sites sites_;
  DeviceNames names_;
  DetectorTable detectors_;
  std::size_t size_ = 0;
  std::vector<Source> sources_;
  std::map<Source, std::uint32_t> source_numbers_;
};

}  // namespace edgelog::ops
