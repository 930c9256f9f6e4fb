#pragma once
// Keeps agents' fences (docs/delivery.md) from consumers. A fence is a record without key and value, on which an
// ordinary loop fails. The log keeps it as it is, and gateways read it; only Fetch responses for others change.
#include <string_view>

#include "common/base/bytes.h"
#include "common/record/compress.h"

namespace edgelog::broker {

// Gateways of every release send this client id. They must see fences to answer an agent's look.
inline bool sees_fences(std::string_view client_id) { return client_id == "edgelog-gateway"; }

// Removes each fence from `batches` that another batch follows. A fence at the end becomes a control batch, which
// clients pass without delivering it; if it were left out, they would ask for its offset again and again.
// Returns the size of that control batch, or 0.
std::size_t hide_fences(Buffer& batches, record::Compressor& compressor);

}  // namespace edgelog::broker
