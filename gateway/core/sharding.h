#pragma once
// How gateways share the shards: each tells what it holds, the group's leader divides. Pure.
#include <bitset>
#include <map>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/uplink/names.h"

namespace edgelog::gateway {

using Shards = std::bitset<uplink::shard_count>;

// Evenly, to within one, and with as few moves as that allows: what one holds it keeps up to its share.
// The same for the same input, whoever computes it.
std::map<std::string, Shards> divide_shards(const std::map<std::string, Shards>& held);

// Gateways with the same token hear the same MQTT server. Each publishes a random one when it connects, and all that
// receive it adopt it.
using ServerToken = std::uint64_t;

// What a member holds or is assigned. Without a server it is of a gateway that knows only version 1.
struct ShardClaim {
  Shards shards;
  std::optional<ServerToken> server;
  bool operator==(const ShardClaim&) const = default;
};

// Divides all shards among the members of each MQTT server. A member whose server is unknown gets all.
std::map<std::string, ShardClaim> divide_by_server(const std::map<std::string, ShardClaim>& held);

// What members tell and are told in the group: version byte 1, then 64 bits, shard 0 the lowest
// (docs/internals/formats.md).
Buffer encode(const Shards& shards);
std::optional<Shards> decode_shards(Bytes bytes);
// Version 2 appends the server's token.
Buffer encode(const ShardClaim& claim);
std::optional<ShardClaim> decode_claim(Bytes bytes);

}  // namespace edgelog::gateway
