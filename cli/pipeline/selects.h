#pragma once
// Asks `edgelog-streams` about a folder's queries. Only that program knows all of SQL, and how a query gets its zone.
#include "cli/pipeline/folder.h"

namespace edgelog::ops::applying {

using LabelsBySite = std::map<std::string, fleet::Labels>;

// An agent serves the site of its own name.
LabelsBySite labels_in(const Folder& folder);
// The lines by which `edgelog-streams chain` learns these sites' time zones.
std::string zone_lines(const LabelsBySite& sites);
// By the query's name, in an installation with these sites.
Result<std::map<std::string, SelectFacts>> read_select_facts(const Folder& folder, const LabelsBySite& sites);
// Fails if a query follows the sites' zones and one of them is misspelt, which a worker would take for none.
Status check_zone_labels(const Folder& folder);

}  // namespace edgelog::ops::applying
