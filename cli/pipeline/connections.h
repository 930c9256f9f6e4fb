#pragma once
// `edgelog apply --connection NAME=URL`: writes the files that tell this server's worker where a database is.
#include <string>
#include <vector>

#include "cli/pipeline/folder.h"

namespace edgelog::ops::applying {

// Checks all NAME=URL with the connectors of the folder, then asks for each password and writes into
// `options.connections`. An empty answer keeps a stored password. Returns the paths of the connections.
Result<std::vector<std::string>> define_connections(const std::vector<std::string>& given, const FolderOptions& options,
                                                    const Hooks& hooks);

}  // namespace edgelog::ops::applying
