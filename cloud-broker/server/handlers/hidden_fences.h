#pragma once
// Keeps agents' fences (docs/internals/delivery.md) from consumers. A fence is a record without key and value, on which
// an ordinary loop fails. The log keeps it as it is, and gateways read it; only the responses for others change.
// docs/internals/decisions/gateways.md says why each kind of client gets what it does.
#include <functional>
#include <string_view>

#include "cloud-broker/partition/partition.h"
#include "cloud-broker/tier/drivers/cold_reads.h"
#include "common/record/compress.h"
#include "common/wire/codec.h"

namespace edgelog::broker {

// Gateways of every release send this client id. They must see fences to answer an agent's look.
inline bool sees_fences(std::string_view client_id) { return client_id == "edgelog-gateway"; }

// The log start as this client is told it. For consumers it lies before the fences that were deleted last, because one
// that stopped in front of those has missed nothing.
Offset visible_start(const Partition& partition, std::string_view client_id);

struct ConsumerRead {
  tier::ColdRead records;
  std::size_t filler_bytes = 0;  // These only carry the client past a fence at the end, and must not end its wait.
};

// Reads through `read` and removes the fences. If the last batch was a fence, something stands in for it, so that the
// client's position passes it. `version` is that of the Fetch request.
ConsumerRead read_without_fences(Partition& partition, tier::ColdFetch fetch, wire::Version version,
                                 const std::function<tier::ColdRead(const tier::ColdFetch&)>& read,
                                 record::Compressor& compressor);

}  // namespace edgelog::broker
