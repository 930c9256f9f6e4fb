#pragma once
// Reads a bundle's settings. The server and the site run the same code, so most mistakes are refused before they
// travel. Only the keys below exist: nothing here can name the uplink, a login or a file of the site. What a bundle
// leaves out stays as the site's own file has it. Pure.
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/config/table.h"
#include "common/fleet/order.h"

namespace edgelog::fleet {

inline constexpr std::string_view bundle_file = "bundle.toml";

struct BundleInput {
  std::string where;  // FILE:LINE, for messages
  std::string name;
  std::optional<std::string> kind, host, listen, server, mapping, time_zone;
  std::optional<std::uint16_t> port;
  std::optional<std::vector<std::string>> filters;
};

struct BundleStream {
  std::string where, topic;
  std::optional<Duration> linger, age, keep_delivered;
  std::optional<std::int64_t> bytes, priority;
  std::optional<std::string> when_full;
};

struct BundleSettings {
  std::vector<BundleInput> inputs;
  std::vector<BundleStream> streams;
  std::set<std::string> columns;  // that stand in it as ${NAME}
};

// Values replace ${NAME} in strings after parsing, so no value can add a key. `folder` is for messages. Code::invalid
// names every mistake, with file and line.
Result<BundleSettings> read_bundle(const Bundle& bundle, const std::string& folder);

// Whether `mapping` names a file of the bundle, rather than a mapping that ships.
inline bool is_mapping_file(std::string_view mapping) { return mapping.ends_with(".toml"); }
// The document of such a file, unless it would make the site open another one.
Result<config::Document> open_mapping_file(const Bundle& bundle, const std::string& file, const std::string& folder);

}  // namespace edgelog::fleet
