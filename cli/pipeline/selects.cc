#include "cli/pipeline/selects.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/programs.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "ops/adapters/site_zones.h"
#include "ops/model/building.h"

namespace edgelog::ops::applying {
namespace {

// Loading a zone is dear, and many sites share one.
class KnownZones {
 public:
  const std::string& of(const fleet::Labels& labels) {
    const auto [zone, is_new] = by_label_.try_emplace(zone_of(labels));
    if (is_new) zone->second = known_zone(zone->first);
    return zone->second;
  }

 private:
  std::map<std::string, std::string> by_label_;
};

}  // namespace

LabelsBySite labels_in(const Folder& folder) {
  LabelsBySite sites;
  for (const cli::PlannedSite& site : folder.sites) sites[site.row.agent] = site.row.labels;
  return sites;
}

std::string zone_lines(const LabelsBySite& sites) {
  KnownZones zones;
  std::string lines;
  for (const auto& [site, labels] : sites)
    if (const std::string& zone = zones.of(labels); !zone.empty())
      lines += json::Builder().text("topic", fleet::sites_topic).text("key", site).text("zone", zone).json() + '\n';
  return lines;
}

Result<std::map<std::string, SelectFacts>> read_select_facts(const Folder& folder, const LabelsBySite& sites) {
  std::map<std::string, SelectFacts> selects;
  if (folder.jobs.queries.empty()) return selects;
  const auto printed =
      TAKE(ask_worker(folder.path, {"edgelog-streams", "chain", folder.path + "/queries"}, zone_lines(sites)));
  for (const auto& [name, query] : folder.jobs.queries) selects.try_emplace(name);
  for (const std::string& line : text::split(printed, '\n')) {
    const auto facts = json::Object::parse(line);
    if (!facts) continue;
    SelectFacts& select =
        selects[facts->text("query")] = {facts->is_true("uses_previous"), facts->text("refusal_if_new")};
    for (const json::Value& column : facts->array("columns")) select.columns.emplace(column.text);
  }
  return selects;
}

Status check_zone_labels(const Folder& folder) {
  const auto follower =
      std::ranges::find_if(folder.jobs.queries, [](const auto& entry) { return entry.second.lacks_zone(); });
  if (follower == folder.jobs.queries.end()) return Ok{};
  KnownZones zones;
  for (const cli::PlannedSite& site : folder.sites)
    if (const std::string label = zone_of(site.row.labels); !label.empty() && zones.of(site.row.labels).empty())
      return Error{
          Code::invalid,
          fmt::format("{}: expected a time zone such as Europe/Amsterdam, which {} follows, got \"{}\"; correct "
                      "it, or give that query a `zone`",
                      site.row.place, follower->second.path, label)};
  return Ok{};
}

}  // namespace edgelog::ops::applying
