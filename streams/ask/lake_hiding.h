#pragma once
// Finds out whether rows of the lake make a scope void; see Scope::columns. All sites share a table's columns, so only
// a cell in a row of the scope's sites counts.
#include "lake/reader/history.h"
#include "streams/ask/scope.h"

namespace edgelog::streams {

using OpenHistory = std::function<Result<ops::History>(const Scope&)>;

// It opens nothing unless the table's `columns` have such a field. `asked` is the period of --from and --to.
Result<bool> has_hiding_field(const lake::Columns& columns, const Scope& scope, Range asked, const OpenHistory& open);

// Whether a row names one of these sites in its field `site`, while its key names another one.
Result<bool> has_overruled_site(const ops::Archive& archive, const NamedSites& sites);

}  // namespace edgelog::streams
