// The rules that do not do what their authors meant: their hours have no zone, or their field has gone.
#include <fmt/core.h>

#include "ops/model/format.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {

// A pattern of sites counts only where it has met a door.
void Sensing::add_zone_faults(const Presences& sites, std::vector<RuleFault>& faults) const {
  std::map<std::int64_t, const DeviceRule*> by_id;
  std::map<std::string_view, const DeviceRule*> by_site;
  for (const auto& [key, entry] : table_.rules.all()) {
    if (!is_for_entries(&entry) || clock_of(nullptr, entry.rule.zone)) continue;
    by_id[entry.id] = &entry.rule;
    by_site[known_site_of(sites, entry.rule.devices)] = &entry.rule;
  }
  if (by_id.empty()) return;
  for (const auto& [key, detectors] : table_.by_key)
    for (const Detector& detector : detectors)
      if (const auto rule = by_id.find(detector.rule); rule != by_id.end())
        by_site.try_emplace(known_site_of(sites, key), rule->second);
  for (const auto& [name, rule] : by_site)
    if (const auto site = sites.find(name); site != sites.end() && !clock_of(&site->second, ""))
      faults.push_back({"rule_zone", site->first, rule->condition()});
}

std::vector<RuleFault> Sensing::rule_faults(const Presences& sites) const {
  std::map<std::string_view, std::int64_t> missing;
  for (const std::string& key : missing_)
    if (const std::string_view site = known_site_of(sites, key); !site.empty()) ++missing[site];
  std::vector<RuleFault> faults;
  faults.reserve(missing.size());
  for (const auto& [site, devices] : missing)
    faults.push_back({"rule_field", std::string(site), plural(devices, "device")});
  add_zone_faults(sites, faults);
  faults.resize(std::min(faults.size(), RuleFault::listed_max));
  return faults;
}

}  // namespace edgelog::ops::watch
