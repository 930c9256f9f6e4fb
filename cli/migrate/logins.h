#pragma once
// Turns a user's rights back into the `edgelog user add` that gave them. Pure.
#include "ops/kafka/users.h"

namespace edgelog::ops::migrating {

struct RecreatedUser {
  std::vector<std::string> commands;  // One for each role, quoted for a shell.
  std::int64_t other_rights = 0;      // ACLs that none of them writes.
};

// No command gives a right on users' topics or groups that the user lacks.
RecreatedUser recreate_user(const std::string& name, const User& user,
                            const std::set<std::string>& command_topics = {});

// The word as a shell needs it.
std::string shell_word(std::string_view word);

}  // namespace edgelog::ops::migrating
