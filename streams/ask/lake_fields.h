#pragma once
// The columns of a topic's table that a question reads. A field has one column for each type of its values.
#include <optional>
#include <string>
#include <vector>

#include "lake/rows/rows.h"
#include "lake/scan/selection.h"
#include "streams/ask/scope.h"
#include "streams/ask/survey.h"

namespace edgelog::streams {

struct LakeFields {
  // Appends the fields that the survey wants to `typed_fields`, unless that has them.
  LakeFields(const lake::Columns& columns, const Query& outline, const Survey& survey,
             std::vector<std::string>& typed_fields);

  std::vector<std::vector<std::size_t>> of_field;  // by the place in `typed_fields`
  std::vector<std::size_t> odd;                    // A row with a cell in one of these is read as a record.
  std::optional<std::size_t> uncertain;
  std::size_t time;  // the one by which the period and the windows go
  std::vector<std::size_t> all;
};

// The fields of the events, as they spell them.
Names fields_in(const lake::Columns& columns);
// It has every row of the scope whose key tells its site, and may have more.
lake::Selection lake_selection(const Scope& scope, const Query& outline);

}  // namespace edgelog::streams
