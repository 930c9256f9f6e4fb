#pragma once
// A change of one login, as `edgelog user add` and logins.toml ask for it. cli/commands/login_change.h plans it.
#include "ops/kafka/users.h"

namespace edgelog::ops::applying {

struct LoginRequest {
  std::string name;
  Rights rights;
  bool replaces = false;       // It loses its other rights.
  bool names_outputs = false;  // `rights` has each topic for commands that its queries will write.
};

struct LoginEffects {
  LoginRequest request;  // with the rights that this log needs beside those asked for
  UserChange change = {};
  std::map<std::string, UserChange> of_others = {};
  bool enables_trail = false;
  std::vector<std::string> notes = {};  // sentences on what it does to other logins
  std::vector<std::string> risks = {};  // sentences on the programs that it may stop; a person must agree
};

}  // namespace edgelog::ops::applying
