#pragma once
// Which devices somebody relies on, by the detectors and rules in edgelog.devices. Their silence is judged even if they
// report only now and then. One thread.
#include "ops/devices/whole_device.h"

namespace edgelog::ops {

class Duties {
 public:
  // Takes any record of edgelog.devices, and marks the site whose duties it changes.
  void read(const EventView& record, Registry& registry);
  Duty of(const std::string& site, const WholeDevice& device) const;
  // Whether a rule begins with this site's name.
  bool has_rules_for(const std::string& site) const;

 private:
  // Both return the key or pattern whose duty has changed, or nothing.
  std::string read_detectors(const EventView& record);
  std::string read_rule(const EventView& record);
  Duty of_key(std::string_view key) const;

  Rules rules_;
  std::map<std::string, std::map<std::string, Duty>, std::less<>>
      ruled_;                                // by the rules' `devices`, then by their keys
  std::map<std::uint64_t, Duty> detecting_;  // by the hash of the key
  json::Reader reader_;
};

}  // namespace edgelog::ops
