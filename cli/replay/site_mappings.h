#pragma once
// The site that a mapping's dead letter belongs to, and the mapping that is to read it now.
#include "cli/replay/letters.h"
#include "common/fleet/order.h"
#include "edge-agent/mapping/mapping.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::replaying {

struct MappingChoice {
  std::string mapping;    // a file, or the name of one that ships; empty: that of each site's bundle
  std::string time_zone;  // of devices that send local times; empty: as the bundle or the mapping says
};

class SiteMappings {
 public:
  // The cluster knows all topics. Code::invalid: the choice is wrong.
  static Result<SiteMappings> read(Cluster& cluster, const Snapshot& fleet, MappingChoice choice);

  // The errors of these two say why the letter cannot be replayed.
  // Queries may write dead letters too, and one site must not speak for another, so it checks who wrote the letter.
  Result<std::string> site_of(const Letter& letter) const;
  Result<agent::Mapping> mapping_of(const Letter& letter) const;

 private:
  Status read_bundles(Cluster& cluster);
  Result<agent::Mapping> mapping_in_bundle(const Letter& letter) const;

  MappingChoice choice_;
  std::optional<agent::Mapping> given_;
  std::multimap<std::string, std::string> sites_;  // that each agent serves or has served
  std::map<std::string, fleet::Bundle> bundles_;   // that each agent runs
};

}  // namespace edgelog::ops::replaying
