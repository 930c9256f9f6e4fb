#pragma once
// The most inputs that a site may have, from its file and from bundles.
#include <cstddef>

namespace edgelog::agent {

inline constexpr std::size_t inputs_max = 32;

}  // namespace edgelog::agent
