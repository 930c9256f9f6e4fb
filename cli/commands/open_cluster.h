#pragma once
// With allow.everyone.if.no.acl.found, Apache Kafka admits everybody to whatever has no ACL. The first ACL on a topic
// or group then locks out all applications that have none.
#include "ops/kafka/cluster.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops::cli {

// Says where these rights would have that effect, apart from edgelog's own topics and groups. Empty: nowhere.
Result<std::string> risk_of_first_acls(Cluster& cluster, const Rights& wanted);

}  // namespace edgelog::ops::cli
