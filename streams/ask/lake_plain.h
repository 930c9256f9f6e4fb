#pragma once
// Takes a plain row group of the lake into a portion, and reads only the columns whose statistics do not suffice.
//
// A group is plain if its footer proves that each row is an event of the period, which counts and has a site, and that
// the SELECT names only fields of the shortcut, in which these rows have nothing but short numbers and NULL. Then no
// single row can cause a note or a refusal. Any thread.
#include "lake/reader/archive.h"
#include "streams/ask/lake_fields.h"
#include "streams/ask/portion.h"

namespace edgelog::streams {

// The form of a longer number depends on its digits.
inline constexpr double plain_number_max = 1e14;

// False: the rows have to be looked at one by one, and the portion is unchanged.
Result<bool> take_plain_piece(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields,
                              Portion& portion);

}  // namespace edgelog::streams
