#pragma once
// With allow.everyone.if.no.acl.found, Apache Kafka admits everybody to whatever has no ACL. The first ACL on a topic
// or group then locks out all applications that have none.
#include "cli/commands/call.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops::cli {

// Asks if these rights may have that effect on anything but edgelog's own topics and groups.
Status confirm_first_acls(Call& call, const Rights& wanted);

}  // namespace edgelog::ops::cli
