#include "ops/devices/alarm_devices.h"

#include "ops/devices/whole_device.h"

namespace edgelog::ops {

void AlarmDevices::expect(const Notices& notices) {
  for (const auto& notice : notices)
    if (notice->is_alarm()) expect(notice->site, notice->alarm.key_hash);
}

// The rights are those of list() in device_list.cc.
void AlarmDevices::search(const Registry& registry, const std::string& site, OfSite& wanted) const {
  wanted.searched = wanted.devices.size();
  const auto listed = registry.sites().find(site);
  if (listed == registry.sites().end() || (view_ && !view_->whole_sites.contains(site))) return;
  const auto is_foreign = [&](const Device* key) { return key->sender != 0 && !view_->has(site, key->sender); };
  for_each_device(listed->second, [&](const WholeDevice& device) {
    if (view_ && std::ranges::any_of(device.keys, is_foreign)) return;
    const std::string whole = site + '/' + std::string(device.name);
    const auto offer = [&](const std::string& key) {
      if (const auto found = wanted.devices.find(alarm_key_hash(key)); found != wanted.devices.end())
        found->second = {whole, registry.names().text_for(site, key)};
    };
    offer(whole);
    for (const Device* key : device.keys)
      if (key->name != device.name) offer(site + '/' + key->name);
  });
}

AlarmDevices::Found AlarmDevices::find(const Registry& registry, const std::string& site, std::int64_t key_hash) {
  OfSite& wanted = sites_[site];
  const Found& found = wanted.devices[key_hash];
  if (wanted.searched < wanted.devices.size()) search(registry, site, wanted);
  return found;
}

AlarmDevices::Found AlarmDevices::find(const Registry& registry, const Notice& alarm) {
  return alarm.is_alarm() && !alarm.alarm.stranger ? find(registry, alarm.site, alarm.alarm.key_hash) : Found{};
}

void AlarmDevices::name(const Registry& registry, Notice& alarm) {
  Found found = find(registry, alarm);
  if (found.key.empty()) return;
  alarm.device_key = std::move(found.key);
  if (alarm.device.empty()) alarm.device = std::move(found.given);
}

}  // namespace edgelog::ops
