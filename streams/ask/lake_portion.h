#pragma once
// Takes a row group of the lake into a portion, column by column and without JSON. Only the few rows that the typed
// columns do not hold in full become records again. Any thread.
#include "lake/reader/archive.h"
#include "streams/ask/lake_fields.h"
#include "streams/ask/portion.h"

namespace edgelog::streams {

Status take_piece(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields, Portion& portion);

}  // namespace edgelog::streams
