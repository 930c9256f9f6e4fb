#pragma once
// How two brokers prove to each other that they know the cluster's secret: HMAC-SHA-256 over both introductions, whose
// nonces are new for each connection.
#include <array>
#include <string>

#include "cloud-broker/cluster/messages.h"
#include "common/base/bytes.h"

namespace edgelog::broker::cluster {

using Proof = std::array<std::byte, 32>;

enum class Side : unsigned char { server = 'S', client = 'C' };  // so that neither can send the other's proof back

Proof prove(const std::string& secret, Side side, const Introduction& client, const Introduction& server);
// In constant time.
bool proves(Bytes claimed, const Proof& expected);

// Of the connections between the brokers.
Proof derive_key(const std::string& secret);

// The id of a new cluster. `unique`: text that no other cluster has used.
std::string derive_cluster_id(const std::string& secret, const std::string& unique);

}  // namespace edgelog::broker::cluster
