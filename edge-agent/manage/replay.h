#pragma once
// Runs an input's last messages through another mapping. It stores and sends nothing. Loop thread.
#include <string>
#include <vector>

#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

// What a trial of `mapping` would have made of them. `filters`: as for MappingTrial.
TrialResult replay(const Intake& intake, const Mapping& mapping, std::vector<std::string> filters, WallMillis now);

struct Comparison {
  std::vector<std::string> messages;  // the topic of each, and what both mappings make of it
  std::size_t changed = 0, refused = 0;
};
Comparison compare_mappings(const Intake& intake, const Mapping& mapping, WallMillis now);

}  // namespace edgelog::agent
