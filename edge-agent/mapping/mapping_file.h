#pragma once
// Reads a mapping file (docs/reference/mapping-file.md). Everything that is wrong in it is named with file,
// line and key, all at once. main's thread, at start.
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/config/table.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

inline constexpr std::int64_t mapping_format = 1;

// The text of the shipped mapping of that name, for a file that `extends` it.
using FindShipped = std::function<std::optional<std::string_view>(std::string_view name)>;

Result<Mapping> load_mapping(const std::string& path, const FindShipped& find_shipped = {});
Result<Mapping> read_mapping(const config::Document& document, const FindShipped& find_shipped = {});
// `text` is that of the shipped mapping that `name` means.
Result<Mapping> read_shipped_mapping(const std::string& name, std::string_view text);

}  // namespace edgelog::agent
