#pragma once
// The silent devices and low batteries that the daily digest lists.
#include <functional>

#include "ops/devices/registry.h"

namespace edgelog::ops {

struct Digest {
  static constexpr std::size_t names_max = 100;

  std::int64_t silent = 0, low_batteries = 0;
  std::vector<std::string> silent_lines, battery_lines;
  // A hash of the silent devices that were given an interval; 0: there are none. A change does not wait for tomorrow.
  std::int64_t overdue = 0;
};

// Covers the sites for which `wanted` returns true, as of the tracker's last update_states().
Digest digest_of(const Registry& registry, const std::function<bool(const std::string& site)>& wanted,
                 std::int64_t now_ms);

}  // namespace edgelog::ops
