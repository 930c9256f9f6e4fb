#pragma once
// The values of a row of the lake, while they wait for the types of their fields to be known. Each is a tag and its
// bytes. No tag is a brace, so the first byte tells them from the JSON of other events.
#include <string_view>

namespace edgelog::streams {

enum class ValueTag : char {
  null,
  yes,
  no,
  number,  // a double of at most 15 digits before its point
  text,    // as pack_text() writes it
  nested,  // the same, for the JSON of an object or array
};

inline bool are_typed_values(std::string_view value) { return !value.starts_with('{'); }

}  // namespace edgelog::streams
