#pragma once
// The fields that rules and queries use. An order names them, so that its site refuses a mapping that loses one.
#include <set>

#include "cli/fleet/folder.h"
#include "cli/fleet/site_log.h"
#include "ops/devices/rules.h"

namespace edgelog::ops::cli {

struct FieldUses {
  std::set<std::pair<std::string, std::string>> of_queries;  // topic and field
  std::vector<DeviceRule> rules;
};

// Of the stored rules, and of the queries that workers have announced. The cluster knows all topics.
Result<FieldUses> read_field_uses(Cluster& cluster);
// Gives each site's bundle the fields that concern it.
std::vector<PlannedSite> with_needed_fields(std::vector<PlannedSite> sites, const FieldUses& uses, const SiteLog& log);

}  // namespace edgelog::ops::cli
