#include "ops/devices/duties.h"

#include "common/base/hash.h"
#include "ops/model/alert_kinds.h"

namespace edgelog::ops {
namespace {

Duty duty_of_rule_on(std::string_view field) {
  return field == DeviceRule::open_field || field == DeviceRule::entry_field ? Duty::door_rule : Duty::rule;
}

// Many a remote control and door contact has a tamper switch, which does not make it a detector.
Duty duty_of_detector(const Detector& detector) {
  if (!detector.is_listed()) return Duty::none;
  if (detector.rule != 0) return duty_of_rule_on(detector.field);
  return alarm_row(detector.title).alert_class == AlertClass::danger ? Duty::detector : Duty::none;
}

}  // namespace

std::string Duties::read_detectors(const EventView& record) {
  DetectorTable table;
  table.read(reader_, record);
  Duty duty = Duty::none;
  for (const auto& entry : table.by_key)
    for (const Detector& detector : entry.second) duty = std::max(duty, duty_of_detector(detector));
  const std::string_view key = record.key().substr(detectors_prefix.size());
  const Duty before = of_key(key);
  detecting_.erase(fnv1a(key));
  if (duty != Duty::none && detecting_.size() < DetectorTable::keys_max) detecting_[fnv1a(key)] = duty;
  return of_key(key) == before ? "" : std::string(key);
}

std::string Duties::read_rule(const EventView& record) {
  std::string devices = rules_.read(reader_, record);
  const std::string key(record.key());
  std::map<std::string, Duty>& own = ruled_[devices];
  own.erase(key);
  const auto found = rules_.all().find(key);
  if (found != rules_.all().end() && found->second.rule.alarm != DeviceRule::no_alarm)
    own[key] = duty_of_rule_on(found->second.rule.field);
  if (own.empty()) ruled_.erase(devices);
  return devices;
}

void Duties::read(const EventView& record, Registry& registry) {
  std::string changed;
  if (record.key().starts_with(detectors_prefix)) changed = read_detectors(record);
  if (record.key().starts_with(rule_prefix)) changed = read_rule(record);
  if (changed.empty()) return;
  const auto site = registry.sites().find(registry.site_of(changed));
  if (site != registry.sites().end()) site->second.duties_outdated = true;
}

// A pattern also covers devices that lack its field, so it counts only through the detectors that it has made.
Duty Duties::of_key(std::string_view key) const {
  const auto detecting = detecting_.find(fnv1a(key));
  Duty duty = detecting == detecting_.end() ? Duty::none : detecting->second;
  if (const auto ruled = ruled_.find(key); ruled != ruled_.end())
    for (const auto& rule : ruled->second) duty = std::max(duty, rule.second);
  return duty;
}

Duty Duties::of(const std::string& site, const WholeDevice& device) const {
  Duty duty = of_key(site + '/' + std::string(device.name));
  for (const Device* key : device.keys)
    if (key->name != device.name) duty = std::max(duty, of_key(site + '/' + key->name));
  return duty;
}

bool Duties::has_rules_for(const std::string& site) const {
  const std::string start = site + '/';
  const auto first = ruled_.lower_bound(start);
  return first != ruled_.end() && first->first.starts_with(start);
}

}  // namespace edgelog::ops
