#pragma once
// What the daily digest lists. This file finds the silent devices and low batteries; watch/alerts/digest_parts.h adds
// the rest.
#include <functional>

#include "ops/devices/registry.h"
#include "ops/model/watched.h"

namespace edgelog::ops {

struct Digest {
  static constexpr std::size_t names_max = 100;

  std::int64_t silent = 0, low_batteries = 0;
  std::vector<std::string> silent_lines, battery_lines;
  // A hash of the silent devices that were given an interval; 0: there are none. A change does not wait for tomorrow.
  std::int64_t overdue = 0;

  struct Noisy {
    std::string what, command;  // The command is empty where none would quiet only this kind at this device.
  };
  std::int64_t noisy = 0, on_record = 0;
  std::vector<Noisy> noisiest = {};
  std::vector<std::string> record_lines = {};

  // Devices whose silence is not judged, since they report only changes, and that have sent nothing for two weeks.
  struct Unheard {
    std::string site, line;
    std::int64_t last_ms = 0;
  };
  std::vector<Unheard> unheard = {};
  std::int64_t unheard_later = 0;  // They wait for the next digest, since this one is full.

  bool empty() const { return silent + low_batteries + noisy + on_record == 0 && unheard.empty(); }
};

// Covers the sites for which `wanted` returns true, as of the tracker's last update_states(). `sites` has the names
// of their buildings.
Digest digest_of(const Registry& registry, const std::function<bool(const std::string& site)>& wanted,
                 std::int64_t now_ms, const Presences& sites = {});

}  // namespace edgelog::ops
