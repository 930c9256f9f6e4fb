#pragma once
// The names and rooms that people give devices, as records of edgelog.devices (docs/internals/formats.md, "Watch").
// They never change a key.
#include <map>
#include <string>

#include "common/json/reader.h"
#include "ops/devices/key_owners.h"

namespace edgelog::ops {

inline constexpr std::string_view name_prefix = "/name/";

struct DeviceName {
  static constexpr std::size_t bytes_max = 256;

  std::string name, room;  // Either may be empty.

  // "Freezer, Kitchen". `device` stands in for a missing name.
  std::string text(std::string_view device) const;
};

// The value of the record name_prefix + SITE/DEVICE.
std::string name_row(std::string_view site, const DeviceName& given, std::string_view by);

class DeviceNames {
 public:
  static constexpr std::size_t names_max = 1'000'000;
  using OfSite = std::map<std::string, DeviceName, std::less<>>;  // by device

  // Takes any record of edgelog.devices, and returns whether it is a name's.
  bool read(json::Reader& reader, const EventView& record);
  const OfSite& of_site(std::string_view site) const;
  // The text() of the device that sends under this key, or nothing if it has no name and no room.
  std::string text_for(std::string_view site, std::string_view key) const;
  // The same for the device of this event, which may be its first. With `own_name`, that stands in for a given one.
  std::string text_for(std::string_view site, const Event& event, std::string_view topic,
                       std::string_view own_name = {}) const;

 private:
  // Without `device`, it takes the nearest name above the key.
  const OfSite::value_type* find(std::string_view site, std::string_view key,
                                 std::optional<std::string_view> device) const;

  std::map<std::string, OfSite, std::less<>> by_site_;
  KeyOwners owners_;
  std::size_t size_ = 0;
};

}  // namespace edgelog::ops
