#pragma once
// Which fields of the input topics a result column carries, so that `edgelog erase` takes a person's results and nobody
// else's. A column carries a field if it has that field's value: copied, chosen, listed, or equal by a join. A count, a
// sum or a part of the value does not, and neither does a column that may have another field's value instead.
#include "streams/query/query.h"
#include "streams/sql/syntax.h"

namespace edgelog::streams {

// `item` is a topic, a table, or a function such as json_each().
void set_stored_origins(const Query& query, FromItem& item);
void share_joined_origins(SelectCore& core);
FieldOrigins origins_of(const Expression& expression);
// Of one column in two parts of a compound SELECT.
FieldOrigins common_origins(const Column& one, const Column& other);

}  // namespace edgelog::streams
