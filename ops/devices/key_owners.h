#pragma once
// Which device a key belongs to, for those who read edgelog.devices without keeping its devices. It groups the keys as
// for_each_device() does, and needs eight bytes for each device that has a slash in a key.
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/json/reader.h"
#include "ops/model/event.h"

namespace edgelog::ops {

class KeyOwners {
 public:
  // Takes any record of edgelog.devices. Returns the key of a device that it has only now told apart, or nothing.
  std::string read(json::Reader& reader, const EventView& record);

  // The start of `key` that names its device. Both have their site. Nothing: the list has no word on that key yet.
  std::optional<std::string_view> device_of(std::string_view site, std::string_view key) const;
  // The same, but where the list has no word yet, the key's event decides as it will for the list.
  std::string_view device_of(std::string_view site, std::string_view key, std::string_view topic,
                             std::span<const json::Field> fields) const;
  // Whether what was set on `name`, which is `key` or stands above it, belongs to another device than that of `key`.
  bool is_foreign(std::string_view site, std::string_view name, std::string_view key) const {
    return device_of(site, key).value_or(name).size() > name.size();
  }

 private:
  std::map<std::string, std::vector<std::uint64_t>, std::less<>> by_site_;  // sorted hashes
};

}  // namespace edgelog::ops
