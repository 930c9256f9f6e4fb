#pragma once
// A device may send under several keys, such as "hall", "hall/online" and "hall/action". Each key has its own rhythm
// in the registry. This file groups the keys into the devices that people see, and decides the state of each.
#include <functional>
#include <span>

#include "common/json/reader.h"
#include "ops/devices/registry.h"

namespace edgelog::ops {

// How many bytes at the start of a key (without its site) name the device, as far as this event shows. 0: it does not.
// The rules follow the keys of the shipped mappings in docs/reference/event-model.md.
std::size_t device_name_bytes(std::string_view key, std::string_view topic, std::span<const json::Field> fields);

// Whether the shipped mappings give such a key, in this topic, to a detector's channel or a meter's phase.
bool is_named_like_channel(std::string_view key, std::string_view topic);

// Valid during one visit.
struct WholeDevice {
  std::string_view name;
  std::span<const Device* const> keys;
  std::int64_t interval_ms = unknown;  // see Site::intervals

  // The key that was heard last, apart from what a hub says about the device.
  const Device& newest() const;
  // Its hub, or its own last will, has the last word and calls it offline.
  bool offline() const;
  // Its newest key is silent, or one that sends regularly, such as one probe of several.
  bool silent() const;
  bool low_battery() const;
  std::int8_t battery_percent() const;
  // How long it may be quiet; unknown if its silence is not judged.
  std::int64_t limit_ms() const;
};

// Visits the devices of a site in the order of their names.
void for_each_device(const Site& site, const std::function<void(const WholeDevice&)>& visit);

// How long one key may be quiet, if its device has this interval. Unknown: it is exempt, or its silence means nothing.
std::int64_t quiet_limit_ms(const Device& key, std::int64_t interval_ms);

}  // namespace edgelog::ops
