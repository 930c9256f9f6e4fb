#pragma once
// Base64 (RFC 4648).
#include <string>

#include "common/base/bytes.h"

namespace edgelog::text {

std::string base64(Bytes bytes);
// With the URL alphabet and without padding, as Kafka writes its ids.
std::string base64url(Bytes bytes);

}  // namespace edgelog::text
