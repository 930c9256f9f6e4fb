#pragma once
// What a SELECT does, as far as its text shows that before the fields are known.
#include <cstdint>
#include <optional>
#include <string_view>

namespace edgelog::streams {

// The LIMIT of a SELECT whose rows further records of `topic` could only add to. Nothing for any other SELECT.
std::optional<std::uint64_t> plain_limit_of(std::string_view sql, std::string_view topic);
// Whether it calls an aggregate, such as count() or avg().
bool has_aggregate(std::string_view sql);

}  // namespace edgelog::streams
