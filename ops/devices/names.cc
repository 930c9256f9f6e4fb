#include "ops/devices/names.h"

#include <fmt/core.h>

#include "ops/model/building.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops {

std::string DeviceName::text(std::string_view device) const {
  return fmt::format("{}{}{}", name.empty() ? device : std::string_view(name), room.empty() ? "" : ", ", room);
}

std::string name_row(std::string_view site, const DeviceName& given, std::string_view by) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("site", site);
    out.put("name", given.name);
    out.put("room", given.room);
    out.put("by", by);
  });
}

bool DeviceNames::read(json::Reader& reader, const EventView& record) {
  constexpr std::size_t key_bytes_max = 1024;
  owners_.read(reader, record);
  if (!record.key().starts_with(name_prefix)) return false;
  const std::string_view key = record.key().substr(name_prefix.size(), key_bytes_max);
  // A tombstone does not say where the site's name ends.
  for (std::size_t slash = key.find('/'); slash != std::string_view::npos; slash = key.find('/', slash + 1))
    if (const auto site = by_site_.find(key.substr(0, slash)); site != by_site_.end())
      size_ -= site->second.erase(std::string(key.substr(slash + 1)));
  const Object told = Object::parse(reader, record.value());
  const std::string site = told.text("site");
  if (site.empty() || !key.starts_with(site + '/') || size_ >= names_max) return true;
  by_site_[site][std::string(key.substr(site.size() + 1))] = {told.text("name", DeviceName::bytes_max),
                                                              told.text("room", DeviceName::bytes_max)};
  ++size_;
  return true;
}

const DeviceNames::OfSite& DeviceNames::of_site(std::string_view site) const {
  static const OfSite none;
  const auto found = by_site_.find(site);
  return found == by_site_.end() ? none : found->second;
}

const DeviceNames::OfSite::value_type* DeviceNames::find(std::string_view site, std::string_view key,
                                                         std::optional<std::string_view> device) const {
  const OfSite& names = of_site(site);
  if (names.empty() || key.size() <= site.size() || !is_key_of(site, key)) return nullptr;
  const std::string_view rest = key.substr(site.size() + 1);
  if (device)
    if (const auto found = names.find(device->substr(site.size() + 1)); found != names.end()) return &*found;
  const std::size_t shortest = device ? std::max<std::size_t>(1, device->size() - site.size() - 1) : 1;
  for (std::size_t end = rest.size(); end != std::string_view::npos && end >= shortest; end = rest.rfind('/', end - 1))
    if (const auto found = names.find(rest.substr(0, end)); found != names.end()) return &*found;
  return nullptr;
}

std::string DeviceNames::text_for(std::string_view site, std::string_view key) const {
  const auto* const named = find(site, key, owners_.device_of(site, key));
  return named ? named->second.text(named->first) : "";
}

// An event that has lost its value cannot tell, and an unnamed smoke alarm is worse than one with its neighbour's name.
std::string DeviceNames::text_for(std::string_view site, const Event& event, std::string_view topic,
                                  std::string_view own_name) const {
  if (!event.key || of_site(site).empty()) return std::string(own_name);
  json::Reader reader;
  const Object told = Object::parse(reader, event.value ? std::string_view(*event.value) : "");
  const auto device = told.valid() ? std::optional(owners_.device_of(site, *event.key, topic, told.fields()))
                                   : owners_.device_of(site, *event.key);
  const auto* const named = find(site, *event.key, device);
  return named ? named->second.text(own_name.empty() ? named->first : own_name) : std::string(own_name);
}

}  // namespace edgelog::ops
