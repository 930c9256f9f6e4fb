#pragma once
// How large the order for a bundle is, which fleet::order_bytes_max limits.
#include "common/fleet/order.h"

namespace edgelog::ops::cli {

inline std::size_t order_bytes(const fleet::Bundle& bundle) {
  constexpr std::size_t envelope_bytes = 512;  // for the agent, the author and the other members
  return fleet::encode(fleet::Order{"", 0, "", {}, bundle}).size() + envelope_bytes;
}

}  // namespace edgelog::ops::cli
