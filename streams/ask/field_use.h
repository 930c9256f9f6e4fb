#pragma once
// What a SELECT does with names, as far as its text shows that before the fields are known.
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace edgelog::streams {

// Names are in lower case.
struct FieldUse {
  std::set<std::string> as_text;  // such as v in v = 'unavailable' and in v LIKE 'un%'
};
FieldUse field_use_of(std::string_view sql);

// The LIMIT of a SELECT whose rows further records of `topic` could only add to. Nothing for any other SELECT.
std::optional<std::uint64_t> plain_limit_of(std::string_view sql, std::string_view topic);

}  // namespace edgelog::streams
