#pragma once
// JSON for the reports and orders of this folder.
#include <map>
#include <string>
#include <string_view>

#include "common/json/object.h"

namespace edgelog::fleet {

using TextMap = std::map<std::string, std::string>;

std::string json_object(const TextMap& texts);
// At most so many bytes, without a part of a character.
std::string_view cut_to(std::string_view text, std::size_t bytes_max);

}  // namespace edgelog::fleet
