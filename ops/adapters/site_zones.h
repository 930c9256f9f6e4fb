#pragma once
// The time zone in which a day is counted when nobody has named one.
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "ops/kafka/follower.h"

namespace edgelog::ops {

// The zones that the sites' labels name. Sites without a label, or with one that is no known zone, do not count.
struct SiteZones {
  std::set<std::string> names;

  // Empty if no site has a zone, or if they differ.
  std::string common() const { return names.size() == 1 ? *names.begin() : ""; }
  bool differ() const { return names.size() > 1; }
};

// The name under which a label's zone counts. Empty if it is no known zone.
std::string known_zone(const std::string& name);

// Follows edgelog.sites on a connection of its own. A login that may not see that topic finds no zones. Any thread.
class SiteZoneFollower {
 public:
  using BySite = std::map<std::string, std::string, std::less<>>;

  explicit SiteZoneFollower(ClusterOptions login);
  // It asks the log unless it has tried that within `age_max`. The pointer changes only with the zones.
  Result<std::shared_ptr<const BySite>> read(Duration age_max);

 private:
  struct LabelledAgent {
    std::string site, zone;
    bool operator==(const LabelledAgent&) const = default;
  };
  Status read_on();
  void take(const EventView& record);
  BySite zones_by_site() const;

  std::mutex mutex_;
  Cluster cluster_;
  Follower follower_;
  std::map<std::string, LabelledAgent> agents_;
  bool has_changed_ = false;
  std::shared_ptr<const BySite> zones_ = std::make_shared<const BySite>();
  Status outcome_ = Ok{};
  Instant asked_ = never;
};

Result<SiteZones> read_site_zones(const ClusterOptions& login);

// The name of this machine's zone, from TZ, /etc/localtime or /etc/timezone. Empty if that is no known name.
std::string machine_zone();

}  // namespace edgelog::ops
