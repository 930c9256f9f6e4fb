#pragma once
// Reads the kind of record that most devices send several times faster than a full parser: a JSON object without nested
// values, whose texts are ASCII without escapes.
#include <optional>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::streams {

// Appends views of `text`. False for anything else, valid or not; json::Reader then has the last word.
bool read_flat_object(std::string_view text, std::vector<json::Field>& members);
// The nearest double, for a JSON number.
std::optional<double> real_of(std::string_view number);

}  // namespace edgelog::streams
