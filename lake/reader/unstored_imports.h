#pragma once
// A gap in a table is a period of arrival. An import that arrived in it leaves a gap at the times of its events too.
#include "lake/reader/archive.h"

namespace edgelog::ops {

// Those that meet the archive's selection. If the login may not read the list of imports, they are only possible.
Result<MissingPeriods> unstored_imports(const ClusterOptions& login, const Archive& archive);

}  // namespace edgelog::ops
