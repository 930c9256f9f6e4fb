#pragma once
// toml++ limits how deeply values nest, but recurses without limit over the parts of a dotted key.
#include <cstddef>
#include <optional>
#include <string_view>

namespace edgelog::config {

inline constexpr std::size_t key_parts_max = 32;

// Returns the number of the first line of this TOML with a key of more parts.
std::optional<std::size_t> line_of_too_deep_key(std::string_view toml);

}  // namespace edgelog::config
