#pragma once
// Encodes one batch of a refill from a stream's copies.
#include <string_view>

#include "common/record/compress.h"
#include "common/uplink/origin_form.h"
#include "edge-agent/adapters/log/copy_folder.h"

namespace edgelog::agent {

struct RefillBatch {
  BatchRow row;
  Buffer bytes;  // empty if the row counts no events
};

RefillBatch seal_refill(const SealRefill& op, std::string_view topic, const CopyFolder& copies, record::Codec codec,
                        uplink::OriginForm form);

}  // namespace edgelog::agent
