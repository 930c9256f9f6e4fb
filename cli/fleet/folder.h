#pragma once
// The operator's folder: sites.csv, and beside it a folder for each bundle. Everything that can be checked without a
// site is checked here, before anything is written.
#include <memory>
#include <string>
#include <vector>

#include "cli/fleet/site_table.h"
#include "common/fleet/order.h"
#include "edge-agent/mapping/mapping_names.h"

namespace edgelog::ops::cli {

struct PlannedSite {
  SiteRow row;
  std::shared_ptr<const fleet::Bundle> bundle;  // with this site's values; null: it has none
  std::string digest;
  agent::RetiredSetting retired = {};  // in the bundle
};

// `table` is a file instead of its sites.csv. Code::invalid names file, line and cause.
Result<std::vector<PlannedSite>> read_fleet_folder(const std::string& folder, const std::string& table = "");

// A file of the bundle's own folder, or else one beside that folder, which bundles share.
std::string path_of_mapping(const std::string& bundle_folder, const std::string& file);

// For `edgelog agent try`: a bundle that holds just this mapping, which is a file or ships. `name` is set to what the
// site must look for in it.
Result<fleet::Bundle> bundle_of_mapping(const std::string& path_or_name, std::string& name);

}  // namespace edgelog::ops::cli
