#pragma once
// A building with all that a snapshot knows of it, for `edgelog site` and the console.
#include "cli/model/document.h"
#include "cli/model/snapshot.h"

namespace edgelog::cli {

// Valid as long as its snapshot.
struct SiteSummary {
  const Building* building = nullptr;
  std::vector<const Agent*> agents = {};    // that serve it and have connected
  std::vector<const Agent*> claiming = {};  // that report it without serving it
  const SiteDevices* devices = nullptr;
  std::int64_t alarms = 0;

  // That of its most urgent agent; "invited" until one has connected, and "closed" once all have left.
  std::string_view state_name() const;
};

// By name. `text` is a part of the name, an agent or a label. A site must have all of `labels`.
std::vector<SiteSummary> summarize_sites(const Snapshot& snapshot, std::string_view text = "",
                                         const std::vector<std::string>& labels = {});
// Code::not_found unless a site has this name, or an agent that serves one.
Result<SiteSummary> summarize_site(const Snapshot& snapshot, const std::string& name);

void describe(Document& out, const SiteSummary& site);

}  // namespace edgelog::cli
