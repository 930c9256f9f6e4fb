// Finds SELECTs that SQLite accepts, but answers differently from what their author means. It reads tokens, not a
// grammar, so it may miss a case. Each error names a way to write the SELECT that leaves no doubt.
#pragma once

#include "streams/query/query.h"
#include "streams/sql/api.h"

namespace edgelog::streams {

// `database` has prepared the query's SELECT without an error.
Status check_pitfalls(sqlite::Database& database, const Query& query);

}  // namespace edgelog::streams
