#pragma once
// Text as a JSON string (RFC 8259). The result is always valid: a byte that is not UTF-8 becomes U+FFFD.
#include <string>
#include <string_view>

namespace edgelog::json {

// Both write the quotes too.
void append_string(std::string& out, std::string_view value);
std::string quoted(std::string_view value);

}  // namespace edgelog::json
