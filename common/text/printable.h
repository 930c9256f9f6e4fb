#pragma once
// Makes text that others wrote safe to show on a terminal.
#include <string>
#include <string_view>

namespace edgelog::text {

// Returns one line. Control characters, marks that reorder text, and bytes that are no UTF-8 become \n, \x1b, \u202e.
std::string printable(std::string_view text);
// Returns the same JSON value, with the characters that printable() escapes written as \uXXXX.
std::string printable_json(std::string_view json);

}  // namespace edgelog::text
