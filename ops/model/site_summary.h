#pragma once
// A building with all that a snapshot knows of it, for `edgelog site` and the console.
#include "ops/model/document.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops {

// Valid as long as its snapshot.
struct SiteSummary {
  std::string name;
  const Building* building = nullptr;
  std::vector<const Agent*> agents = {};    // that serve it and have connected
  std::vector<const Agent*> claiming = {};  // that report it without serving it
  const SiteDevices* devices = nullptr;
  std::int64_t alarms = 0;
  std::vector<std::string> dangers = {};  // see add_danger()

  // That of its most urgent agent; "invited" until one has connected, and "closed" once all have left.
  std::string_view state_name() const;
  bool has_label(std::string_view wanted) const { return ops::has_label(building->labels.get(), wanted); }
  // In its name, its agents or its labels.
  bool mentions(const SearchText& search) const;
};

// By name.
std::vector<SiteSummary> summarize_sites(const Snapshot& snapshot);
// Code::not_found unless a site has this name, or an agent that serves one.
Result<SiteSummary> summarize_site(const Snapshot& snapshot, const std::string& name);

void describe(Document& out, const SiteSummary& site);

}  // namespace edgelog::ops
