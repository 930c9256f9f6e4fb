#pragma once
// Lets a reader trust what a footer says about a row group. Any thread.
#include "lake/reader/archive.h"

namespace edgelog::ops {

// Whether Archive::read() would give every row of the piece, as far as that is known without reading one.
Result<bool> gives_every_row(const Archive& archive, const lake::Piece& piece);

}  // namespace edgelog::ops
