#pragma once
// The machines that a backup's settings name, which a rehearsal must not reach (common/net/rehearsal.h).
#include <set>
#include <string>

#include "cli/backup/server_files.h"

namespace edgelog::backup {

struct OriginalHosts {
  std::set<std::string> own;     // of the server that wrote the backup
  std::set<std::string> others;  // of its cluster. It is empty if this machine has been a server of that cluster.

  std::string pause_lines() const;
};

// `root` has the files that the restore is about to replace.
OriginalHosts original_hosts(const ServerFiles& restored, const Path& root);

}  // namespace edgelog::backup
