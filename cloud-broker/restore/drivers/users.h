#pragma once
// Whose password or right a record of the metadata is.
#include <optional>
#include <string>

#include "common/base/bytes.h"

namespace edgelog::restore {

// Nothing for a record of any other kind.
std::optional<std::string> user_of_record(Bytes key, std::optional<Bytes> value);

}  // namespace edgelog::restore
