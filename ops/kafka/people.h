#pragma once
// Asks the brokers who a person is, for the console. This needs no right beyond those of the role `console`.
//
// Errors: Code::invalid means a wrong name or password. Code::locked means a user without a role in the console. After
// any other error it is unknown who this is.
#include <optional>

#include "ops/kafka/cluster.h"
#include "ops/model/scope.h"

namespace edgelog::ops {

struct Person {
  std::string name;
  std::optional<Scope> scope = {};  // of a viewer
  bool administers = false;         // An administrator sees everything.
  bool audits = false;
  std::string salt = {};  // It tells this password from an earlier one with the same text. Empty: that is unknown.
};

// Returns the console's options with another SASL login. The console itself must log in by SASL.
ClusterOptions options_with_login(ClusterOptions console, const std::string& name, const std::string& password);

// Checks the password by logging in with it, and reads the user's role. Without a password, a proxy vouches for the
// name.
Result<Person> identify_person(const ClusterOptions& console, const std::string& name,
                               const std::optional<std::string>& password);

}  // namespace edgelog::ops
