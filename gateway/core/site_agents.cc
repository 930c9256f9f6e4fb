#include "gateway/core/site_agents.h"

namespace edgelog::gateway {

void SiteAgents::add(SiteAssignment assignment) {
  by_site_[assignment.site].insert(assignment.agent);
  SiteAssignment& known = by_agent_[assignment.agent][assignment.site];
  known = std::move(assignment);
}

bool SiteAgents::serves(const std::string& agent, const std::string& site) const {
  const SiteAssignment* present = nullptr;
  if (const auto known = by_agent_.find(agent); known != by_agent_.end())
    for (const auto& [name, one] : known->second)
      if (!one.ended && (!present || one.rank > present->rank)) present = &one;
  if (present) return present->site == site;
  const auto served = by_site_.find(site);
  return served == by_site_.end() ? site_around(site).empty() : served->second.size() == served->second.count(agent);
}

std::string_view SiteAgents::site_around(std::string_view name) const {
  if (by_site_.contains(name)) return {};
  for (std::size_t slash = 0; (slash = name.rfind('/')) != std::string_view::npos;) {
    name = name.substr(0, slash);
    if (const auto found = by_site_.find(name); found != by_site_.end()) return found->first;
  }
  return {};
}

std::vector<std::string_view> SiteAgents::sites_of(std::string_view key) const {
  const std::string_view longest = key.substr(0, key.rfind('/'));
  if (site_around(longest).empty()) return {longest};
  std::vector<std::string_view> sites;
  for (std::size_t slash = 0; (slash = longest.find('/', slash)) != std::string_view::npos; ++slash)
    if (by_site_.contains(key.substr(0, slash))) sites.push_back(key.substr(0, slash));
  return sites;
}

}  // namespace edgelog::gateway
