#pragma once
// The two forms of the header edgelog.origin. Many Kafka clients decode every header as text, but a gateway up to 0.10
// finds an agent's batches in the log only by the binary form. decode_origin() reads both.
#include <cstdint>

#include "common/uplink/names.h"

namespace edgelog::uplink {

enum class OriginForm : std::uint8_t {
  binary,  // two big-endian integers of 64 bits
  text     // "ORIGIN:INDEX" in decimal
};

Buffer encode(const OriginMark& mark, OriginForm form);

}  // namespace edgelog::uplink
