#pragma once
// Skips the row groups that a lake::Selection cannot: for a device of any site, for a site in any case of letters, and
// for a site in a table whose rows may name their own. Pure.
#include "lake/scan/piece.h"
#include "streams/ask/scope.h"

namespace edgelog::streams {

// False only if no row of the piece has both a site and a device of the scope.
bool may_have_keys_of(const Scope& scope, const lake::Piece& piece);

}  // namespace edgelog::streams
