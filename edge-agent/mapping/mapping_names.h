#pragma once
// The other names of shipped mappings. Up to 0.9, each of these makers had several mappings: its plain name meant the
// oldest, and only the highest number meant the one that ships today. Sites' files and signed bundles still have all
// of those names. Pure.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace edgelog::agent {

// The first version in which a maker's plain name means its current mapping.
inline constexpr std::string_view plain_names_version = "0.10";

// These mean the same in every version that knows them.
inline constexpr std::array<std::string_view, 13> numbered_mapping_names{
    "calit2-2", "chirpstack-2", "esphome-2", "homeassistant-5", "nordwijk-2",     "nuki-2",       "opensmarthome-2",
    "shelly-2", "sparkplug-2",  "tasmota-2", "telegraf-2",      "things-stack-2", "zigbee2mqtt-2"};
inline constexpr std::array<std::string_view, 3> deleted_mapping_names{"homeassistant-2", "homeassistant-3",
                                                                       "homeassistant-4"};

// `shelly` for `shelly-2`. Any other name stays as it is.
constexpr std::string_view plain_mapping_name(std::string_view name) {
  const bool has_number =
      std::ranges::count(numbered_mapping_names, name) + std::ranges::count(deleted_mapping_names, name) > 0;
  return has_number ? name.substr(0, name.rfind('-')) : name;
}

// `shelly-2` for `shelly`. Any other name stays as it is.
constexpr std::string_view numbered_mapping_name(std::string_view name) {
  for (const std::string_view numbered : numbered_mapping_names)
    if (plain_mapping_name(numbered) == plain_mapping_name(name)) return numbered;
  return name;
}

// Whether an agent up to 0.9 makes other events under this name.
constexpr bool is_retired_mapping_name(std::string_view name) { return numbered_mapping_name(name) != name; }

// A setting under which an agent up to 0.9 makes other events than this one does.
struct RetiredSetting {
  std::string text = {};     // such as `mapping = "shelly"`; empty: there is none
  std::string instead = {};  // what means the same in both
};

// `key` is `mapping` or `extends`.
inline RetiredSetting retired_setting(const std::string& key, const std::string& name) {
  if (!is_retired_mapping_name(name)) return {};
  return {key + " = \"" + name + '"', key + " = \"" + std::string(numbered_mapping_name(name)) + '"'};
}

}  // namespace edgelog::agent
