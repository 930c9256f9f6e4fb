#pragma once
// GET /api/v1/lake: the tables of each lake as the workers survey them, and the commands that take an analyst to a
// first answer. Any thread.
#include <string>

#include "cli/adapters/watcher.h"
#include "cli/console/access.h"

namespace edgelog::cli {

struct LakePage {
  const Watcher& watcher;
  const Access& access;
  std::string console_name;
  std::string token;  // The catalog's. It reads events, so only those who may read events see it.

  http::Answer answer(const http::Request& request) const;
};

}  // namespace edgelog::cli
