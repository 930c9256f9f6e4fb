#pragma once
// Which agent may take which site's commands, by the register of sites in edgelog.watch. The rule is that of
// ops/model/site_register.h, which writes the register. Pure.
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::gateway {

// A record of the register. None is ever removed.
struct SiteAssignment {
  std::string agent, site;
  bool ended = false;
  std::pair<int, std::int64_t> rank = {};  // its origin and time; of an agent's open assignments, the highest counts
};

class SiteAgents {
 public:
  void add(SiteAssignment assignment);
  bool has(std::string_view site) const { return by_site_.contains(site); }
  // An agent serves the site that is recorded for it. Without one, it serves the site that it names, unless another
  // agent has served that, or the name reads as a device of a recorded site.
  bool serves(const std::string& agent, const std::string& site) const;
  // The recorded site whose name and a slash begin `name`, unless `name` is recorded itself. Else it is empty.
  std::string_view site_around(std::string_view name) const;
  // The sites that a command's key may mean. That is the part before its last slash, unless other recorded sites begin
  // the key and this one is not recorded.
  std::vector<std::string_view> sites_of(std::string_view key) const;

 private:
  std::map<std::string, std::map<std::string, SiteAssignment>> by_agent_;  // and by site
  std::map<std::string, std::set<std::string>, std::less<>> by_site_;      // all agents that have ever served it
};

}  // namespace edgelog::gateway
