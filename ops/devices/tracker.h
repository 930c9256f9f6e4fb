#pragma once
// Follows the events of all devices, decides which are silent, and hands out the rows that have changed.
//
// A device is judged by the time up to the last event of its site, not up to now. So it can only fall silent while
// others prove that the way from the site works, and a dead hub or link stops the clocks of all its devices at once.
#include <functional>
#include <optional>

#include "ops/devices/duties.h"

namespace edgelog::ops {

class Tracker {
 public:
  // Takes a record for the log. Without a value it is a tombstone.
  using Write = std::function<void(const std::string& key, const std::optional<std::string>& value)>;

  // Events from before `since_ms`, when devices were first watched, teach their rhythm by their timestamps.
  Tracker(Registry& registry, std::int64_t since_ms) : registry_(registry), since_ms_(since_ms) {}

  // Names of sites may contain a slash, so call this before their events are added.
  void learn_sites(const Presences& presences);
  // Takes any record of edgelog.devices.
  void learn_duties(const EventView& record) { duties_.read(record, registry_); }
  void add(const EventView& event, std::uint32_t source);
  // Runs the clocks of the sites that are present. Call it only for time in which all events were read.
  void pass(std::int64_t elapsed_ms, const Presences& presences, std::int64_t now_ms);
  // Decides about every device, and writes the rows of the sites whose counts have changed.
  void update_states(const Write& write_site);

  // Writes up to `budget` devices that are new or have changed their state.
  void write_states(std::int64_t budget, const Write& write);
  // Goes on through all devices and writes up to `budget` that have changed in any way. Returns true at the end of a
  // sweep: the log then has every change from before the sweep's beginning.
  bool sweep(std::int64_t budget, const Write& write);

 private:
  std::int64_t gap_before(const EventView& event, std::int64_t last_ms, std::int64_t counted_ms) const;
  void hear(Site& site, const EventView& event) const;
  std::uint32_t read_fields(const EventView& event, std::string_view topic, Device& device);
  bool is_older(const EventView& event, const ReadingTime& time, const Device& device);
  void take_values(const EventView& event, std::uint32_t source, bool arrived_last, Device& device);
  void write_device(const std::string& site_name, const Site& site, Device& device, const Write& write) const;

  Registry& registry_;
  const std::int64_t since_ms_;
  std::string swept_site_, swept_device_;                  // where the sweep goes on
  std::map<std::string, ClockDoubt, std::less<>> doubts_;  // of the keys whose last readings were older ones
  Duties duties_;
  json::Reader reader_;
  std::vector<json::Field> fields_;
};

}  // namespace edgelog::ops
