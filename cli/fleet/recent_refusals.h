#pragma once
// Counts the dead letters that the sites' inputs have made in the last hour, under the versions that they run now.
#include <map>
#include <string>

#include "cli/fleet/site_log.h"
#include "common/fleet/usual_refusals.h"

namespace edgelog::ops::cli {

// By agent. What cannot be read is named on the terminal and left out, which only makes trials stricter.
std::map<std::string, fleet::UsualRefusals> recent_refusals(Cluster& cluster, const SiteLog& log);

}  // namespace edgelog::ops::cli
