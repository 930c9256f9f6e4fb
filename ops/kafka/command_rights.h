#pragma once
// Whoever writes a topic for commands moves things in buildings, so only a right that names the topic counts. A Deny
// rule keeps each login's wildcards and prefixes away from it, on Apache Kafka too.
#include <string>

#include "ops/kafka/users.h"

namespace edgelog::ops {

Right command_denial(const std::string& topic);
Right command_right(const std::string& topic);

// Whether these rights reach the topic only by a wildcard or a prefix. Deny rules do not count, and an administrator's
// rights are always meant.
bool reaches_by_wildcard(const Rights& rights, const std::string& topic);
// Whether they also have no Deny rule.
bool writes_by_wildcard(const Rights& rights, const std::string& topic);
bool runs_queries(const Rights& rights);
// A gateway or a worker. Of these, only a query or a source has a reason to send commands.
bool is_login_of_program(const Rights& rights);

// Whether an announced query or source writes the topic, and a login with these rights may be running it.
Result<bool> runs_job_that_writes(Cluster& cluster, const Rights& rights, const std::string& topic);

}  // namespace edgelog::ops
