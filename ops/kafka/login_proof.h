#pragma once
// Logs in at one broker, only to prove a password. It blocks.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// Returns the salt that the broker keeps with the password, in base64. It changes whenever the password is set, even to
// the same text. PLAIN shows none. Code::invalid: the name or the password is wrong. Code::timeout: that is unknown.
// Code::unsupported: the broker does not take this mechanism.
Result<std::string> prove_login(const ClusterOptions& personal, const Address& broker);

}  // namespace edgelog::ops
