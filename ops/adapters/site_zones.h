#pragma once
// The time zone in which a day is counted when nobody has named one.
#include <set>
#include <string>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// The zones that the sites' labels name. Sites without a label, or with one that is no known zone, do not count.
struct SiteZones {
  std::set<std::string> names;

  // Empty if no site has a zone, or if they differ.
  std::string common() const { return names.size() == 1 ? *names.begin() : ""; }
  bool differ() const { return names.size() > 1; }
};

// Reads edgelog.sites on a connection of its own. A login that may not see that topic finds no zones.
Result<SiteZones> read_site_zones(const ClusterOptions& login);

// The name of this machine's zone, from TZ, /etc/localtime or /etc/timezone. Empty if that is no known name.
std::string machine_zone();

}  // namespace edgelog::ops
