#pragma once
// The mappings of this folder, compiled in: an agent needs no file for what devices commonly speak. Made by
// CMake from the .toml files (shipped.cc in the build folder).
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "edge-agent/mapping/mapping_names.h"

namespace edgelog::agent {

struct ShippedMapping {
  std::string_view name, text;
};
std::span<const ShippedMapping> shipped_mappings();

// Also by one of the other names in mapping_names.h.
inline std::optional<std::string_view> find_shipped_mapping(std::string_view name) {
  for (const ShippedMapping& shipped : shipped_mappings())
    if (shipped.name == plain_mapping_name(name)) return shipped.text;
  return std::nullopt;
}

// For messages: "axis, bacnet, ...".
inline std::string shipped_mapping_names() {
  std::string names;
  for (const ShippedMapping& shipped : shipped_mappings()) names.append(names.empty() ? "" : ", ").append(shipped.name);
  return names;
}

}  // namespace edgelog::agent
