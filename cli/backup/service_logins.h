#pragma once
// Whether the logins in a server's settings fit the users of a log. It asks no broker.
#include <string>
#include <vector>

#include "cli/backup/server_files.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::backup {

// It looks at the files and the plan as they are at each call.
struct ServiceLogins {
  ServerFiles& files;
  const restore::Plan& plan;
  const Path& root;

  // The settings files whose [kafka] table names a user, and a file with that user's password.
  std::vector<std::string> working() const;
  // Gives such a file the user and password that it has on this machine. False if those would not work either.
  bool take_present(const std::string& settings) const;
};

}  // namespace edgelog::backup
