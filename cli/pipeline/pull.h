#pragma once
// `edgelog pull`: writes an installation as a pipeline's folder.
#include "cli/pipeline/installation.h"

namespace edgelog::ops::applying {

struct Pulled {
  pipeline::Files files;                           // of the folder
  std::map<std::string, std::string> connections;  // that this server needs, by name
  std::vector<std::string> notes;
  std::vector<std::string> left_out;  // what the folder needs, but cannot get
};

// The installation must have its authority, or a forged record would be signed by the next apply.
Result<Pulled> read_for_pull(const Installation& installation, bool with_names);
// The folder must have none of the files, and an existing connection must be equal.
Status write_pulled(const Pulled& pulled, const std::string& folder, const std::string& connections);

// A part of read_for_pull().
Status pull_logins(const Installation& installation, Pulled& pulled);

}  // namespace edgelog::ops::applying
