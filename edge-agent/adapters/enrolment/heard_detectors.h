#pragma once
// The detectors that `edgelog-agent subscribe` hears of, so that an installer can tell which are missing. Pure.
#include <set>
#include <string>
#include <string_view>

#include "edge-agent/mapping/hubs/entities.h"

namespace edgelog::agent {

class HeardDetectors {
 public:
  HeardDetectors();
  void hear(std::string_view topic, std::string_view payload);
  // Lines for a terminal. Call it once, after the last message.
  std::string report();

 private:
  std::string line_for(const ListedEntity& entity) const;

  Mapping mapping_;
  Entities entities_;
  std::set<std::string> topics_, with_alarm_field_;
};

}  // namespace edgelog::agent
