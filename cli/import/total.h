#pragma once
// How the meters of an import join the building's total.
#include "cli/import/import.h"
#include "cli/import/records.h"
#include "ops/model/meter_marks.h"

namespace edgelog::ops::importing {

// Those of the record's site, as they are once the imports in `before` are written.
Result<TotalMembers> read_total_members(Cluster& cluster, const std::string& site, const Imports& all,
                                        const std::vector<const ImportRecord*>& before);

// Fills in what the record says about the total. It fails if a new meter meets others there, and no flag says whether
// both count.
Status join_total(const ImportOptions& options, const TotalMembers& members, ImportRecord& record);

}  // namespace edgelog::ops::importing
