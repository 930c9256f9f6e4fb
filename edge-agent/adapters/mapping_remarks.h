#pragma once
// What an operator should know about the mapping of an input that works, such as the topics that it has no rule for.
#include <string>
#include <vector>

#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

// For /readyz and the site's report. They hold no counts, since each change of them crosses the uplink.
std::vector<std::string> mapping_notes(const Intake& intake);
std::string mapping_html(const Intake& intake);  // for the status page

}  // namespace edgelog::agent
