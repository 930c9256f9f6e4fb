#pragma once
// Base64 (RFC 4648).
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace edgelog::text {

std::string base64(Bytes bytes);
// With the URL alphabet and without padding, as Kafka writes its ids.
std::string base64url(Bytes bytes);
// The standard alphabet, with padding.
std::optional<std::string> from_base64(std::string_view encoded);

}  // namespace edgelog::text
