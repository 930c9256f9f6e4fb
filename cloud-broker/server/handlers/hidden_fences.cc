#include "cloud-broker/server/handlers/hidden_fences.h"

#include <array>
#include <cstring>

#include "common/base/assert.h"
#include "common/record/builder.h"
#include "common/uplink/names.h"

namespace edgelog::broker {

namespace {

// Clients ignore a control record of a type that they do not know. This one spells "EG".
constexpr std::int16_t fence_control_type = 0x4547;

bool is_fence(const record::BatchHeader& header) {
  return header.producer_epoch == uplink::fence_epoch && is_agent_producer_id(header.producer_id) && !header.control();
}

Buffer as_control_batch(const record::BatchHeader& fence, record::Compressor& compressor) {
  std::array<std::byte, 2 * sizeof(std::int16_t)> key{};  // version 0, then the type
  store_big(key.data() + sizeof(std::int16_t), fence_control_type);
  std::array<std::byte, sizeof(std::int64_t)> id{};
  store_big(id.data(), fence.producer_id.value());
  const record::HeaderView header{uplink::header_fence, Bytes(id)};
  record::BatchBuilder builder;
  builder.append(fence.max_timestamp, Bytes(key), std::nullopt, {&header, 1});
  return builder.finish({.producer_id = fence.producer_id,
                         .producer_epoch = fence.producer_epoch,
                         .control = true,
                         .base_offset = fence.last_offset(),
                         .leader_epoch = fence.leader_epoch},
                        compressor);
}

}  // namespace

std::size_t hide_fences(Buffer& batches, record::Compressor& compressor) {
  std::size_t kept = 0;
  Buffer control;
  for (std::size_t at = 0; at < batches.size();) {
    const auto header = record::parse_header(Bytes(batches).subspan(at));
    ASSERT(header && header->total_bytes() <= batches.size() - at);  // A partition reads only whole batches.
    const std::size_t size = header->total_bytes();
    if (!is_fence(*header)) {
      if (kept != at) std::memmove(batches.data() + kept, batches.data() + at, size);
      kept += size;
    } else if (at + size == batches.size()) {
      control = as_control_batch(*header, compressor);
    }
    at += size;
  }
  batches.resize(kept);
  append(batches, control);
  return control.size();
}

}  // namespace edgelog::broker
