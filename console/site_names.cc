#include "console/site_names.h"

#include "common/text/utf8.h"
#include "ops/devices/own_name.h"
#include "ops/model/search_text.h"

namespace edgelog::ops::console {

const std::string& display_name(const Building& building) {
  if (!building.labels) return building.name;
  for (const char* label : {"name", "address"})
    if (const auto found = building.labels->find(label); found != building.labels->end() && !found->second.empty())
      return found->second;
  return building.name;
}

void put_site_names(Document& out, const Visit& visit) {
  std::vector<const Building*> buildings;
  for (const std::string& site : visit.named_sites)
    if (const Building* building = find_named(visit.snapshot.buildings, site)) buildings.push_back(building);
  if (buildings.empty()) return;
  out.put_object("site_names", [&] {
    for (const Building* building : buildings) out.put(building->name, display_name(*building));
  });
  out.put_object("site_zones", [&] {
    for (const Building* building : buildings)
      out.put(building->name, building->labels ? zone_of(*building->labels) : "");
  });
}

void put_device_names(Document& out, Visit& visit, const std::vector<Event>& events) {
  std::map<std::string_view, const Event*> by_key;
  for (const Event& event : events)
    if (event.key && text::valid_utf8(*event.key) == event.key->size()) by_key.try_emplace(*event.key, &event);
  out.put_object("device_names", [&] {
    visit.console.devices.read([&](const Registry& all) {
      for (const auto& [key, event] : by_key) {
        const std::string site(all.site_of(key));
        if (visit.is_viewer() && !visit.view()->whole_sites.contains(site)) continue;
        visit.named_sites.insert(site);
        out.put(key, all.names().text_for(site, *event, visit.name, own_name_in(*event)));
      }
    });
  });
}

bool sort_by_display_name(const http::Request& request, std::vector<SiteSummary>& sites) {
  if (request.parameter("by_display_name").empty()) return false;
  std::multimap<std::string, SiteSummary> ordered;
  for (SiteSummary& site : sites) {
    std::string key = sort_key(display_name(*site.building));
    ordered.emplace(std::move(key), std::move(site));
  }
  sites.clear();
  for (auto& [key, site] : ordered) sites.push_back(std::move(site));
  return true;
}

}  // namespace edgelog::ops::console
