#pragma once
// People know a building by its name or its address, and not by what its keys begin with.
#include "console/visit.h"
#include "ops/model/listing.h"

namespace edgelog::ops::console {

// The label `name`, else the label `address`, else the site's own name.
const std::string& display_name(const Building& building);

// Writes `site_names`: the display name of each of `visit.named_sites` that the visitor may see.
void put_site_names(Document& out, const Visit& visit);
// By key, the name and room of each device that has sent one of these events; empty for one that has none.
void put_device_names(Document& out, Visit& visit, const std::vector<Event>& events);

// If the request has `by_display_name`, it orders the sites so and returns true.
bool sort_by_display_name(const http::Request& request, std::vector<SiteSummary>& sites);

}  // namespace edgelog::ops::console
