#pragma once
// JSON lets an object repeat a name. All tools of the server take the last value, as most parsers do.

#include <optional>
#include <string>
#include <vector>
#include "common/json/reader.h"

namespace edgelog::json {

// Removes each field whose name occurs again later, and returns those. Both lists keep their order.
std::vector<Field> take_repeated(std::vector<Field>& fields);

// A valid JSON text without such members, at any depth; nothing if it has none. Names are compared as they are written.
std::optional<std::string> without_repeats(std::string_view text);

}  // namespace edgelog::json
