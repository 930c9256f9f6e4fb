#pragma once
// A short value can be guessed from its hash, so only those who make or obey requests to erase may read them. A Deny
// rule keeps the wildcards of all other logins away from that topic, on Apache Kafka too.
#include "ops/kafka/users.h"

namespace edgelog::ops::erasing {

// Adds that rule to the change, or removes it, by the rights that the login will have.
void keep_requests_private(UserChange& change);
bool is_request_denial(const Right& right);
// What a login lacks once there is an erasure: that rule, the right to read the places, and for a sink the requests.
Rights rules_for_erasures(const Rights& rights, bool is_everybody);
// Says whose rights prepare_logins() would change, since some may be other people's applications.
Result<std::vector<std::string>> preview_logins(Cluster& cluster);
// Gives each login those. It may be repeated.
Status prepare_logins(Cluster& cluster);
// The sinks' part of that.
Status let_sinks_read_requests(Cluster& cluster);

}  // namespace edgelog::ops::erasing
