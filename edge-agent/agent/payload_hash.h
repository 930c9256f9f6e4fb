#pragma once
// FNV-1a: tells a repeat from another message with the same number. The agent's log stores its values.
#include <cstdint>

#include "common/base/bytes.h"

namespace edgelog::agent {

inline std::uint64_t hash_payload(Bytes bytes) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const std::byte b : bytes) hash = (hash ^ std::to_integer<std::uint64_t>(b)) * 0x100000001b3;
  return hash;
}

}  // namespace edgelog::agent
