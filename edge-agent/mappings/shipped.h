#pragma once
// The mappings of this folder, compiled in: an agent needs no file for what devices commonly speak. Made by
// CMake from the .toml files (shipped.cc in the build folder).
#include <optional>
#include <span>
#include <string_view>

namespace edgelog::agent {

struct ShippedMapping {
  std::string_view name, text;
};
std::span<const ShippedMapping> shipped_mappings();

// Messages suggest only mappings that have no successor.
inline bool is_current(const ShippedMapping& shipped) {
  return shipped.text.find("\nsuccessor = ") == std::string_view::npos;
}

inline std::optional<std::string_view> find_shipped_mapping(std::string_view name) {
  for (const ShippedMapping& shipped : shipped_mappings())
    if (shipped.name == name) return shipped.text;
  return std::nullopt;
}

}  // namespace edgelog::agent
