#include "ops/devices/registry.h"

namespace edgelog::ops {

std::string_view Registry::site_of(std::string_view key) const {
  const std::size_t first = key.find('/');
  if (first == std::string_view::npos) return {};
  for (std::size_t end = key.rfind('/'); end > first; end = key.rfind('/', end - 1))
    if (sites_.contains(key.substr(0, end))) return key.substr(0, end);
  return key.substr(0, first);
}

Site* Registry::site(std::string_view name) {
  if (const auto found = sites_.find(name); found != sites_.end()) return &found->second;
  if (name.empty() || sites_.size() >= Watched::sites_max) return nullptr;
  // Until "campus/north" was known to be a site, its devices passed for those of "campus".
  if (const auto outer = sites_.find(site_of(name)); outer != sites_.end()) {
    const std::string prefix = std::string(name.substr(outer->first.size() + 1)) + '/';
    size_ -= std::erase_if(outer->second.devices, [&](const Device& one) { return one.name.starts_with(prefix); });
  }
  return &sites_[std::string(name)];
}

Device* Registry::device(Site& site, std::string_view name) {
  std::vector<Device>& devices = site.devices;
  const auto at =
      std::ranges::partition_point(devices, [&](const Device& one) { return one.name < name; }) - devices.begin();
  if (at < std::ssize(devices) && devices.begin()[at].name == name) return &devices.begin()[at];
  if (size_ >= devices_max || devices.size() >= site_devices_max || name.size() > key_bytes_max) return nullptr;
  // Doubling would leave up to half of the largest structure unused.
  if (devices.size() == devices.capacity()) devices.reserve(devices.size() + devices.size() / 8 + 4);
  ++size_;
  site.duties_outdated = true;
  return &*devices.insert(devices.begin() + at, Device{std::string(name)});
}

bool Registry::has_devices_in(std::string_view topic) const {
  for (const auto& [name, site] : sites_)
    for (const Device& device : site.devices)
      for (const Latest& latest : device.latest)
        if (sources_[latest.source].topic == topic) return true;
  return false;
}

void Registry::erase(std::string_view key) {
  const auto site = sites_.find(site_of(key));
  if (site == sites_.end()) return;
  std::vector<Device>& devices = site->second.devices;
  const Device* found = find_named(devices, key.substr(site->first.size() + 1));
  if (!found) return;
  devices.erase(devices.begin() + (found - devices.data()));
  --size_;
  site->second.duties_outdated = true;
}

std::uint32_t Registry::source_number(const Source& source) {
  const auto [found, added] = source_numbers_.try_emplace(source, static_cast<std::uint32_t>(sources_.size()));
  if (added) sources_.push_back(source);
  return found->second;
}

}  // namespace edgelog::ops
