#pragma once
// A mapping as a bundle names it: one that ships, or a file of the bundle, and never a file of this machine. The
// server and the site check it alike.
#include <fmt/core.h>

#include <string>

#include "common/fleet/bundle.h"
#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {

// `folder` is for messages.
inline Result<Mapping> read_bundle_mapping(const fleet::Bundle& bundle, const std::string& name,
                                           const std::string& folder) {
  if (const auto shipped = find_shipped_mapping(name)) return read_shipped_mapping(name, *shipped);
  if (!fleet::is_mapping_file(name))
    return Error{Code::invalid,
                 fmt::format("no mapping \"{}\" ships; expected {}, or a .toml file", name, shipped_mapping_names())};
  const auto document = TAKE(fleet::open_mapping_file(bundle, name, folder));
  return read_mapping(document, find_shipped_mapping);
}

}  // namespace edgelog::agent
