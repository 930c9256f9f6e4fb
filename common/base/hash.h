#pragma once
// FNV-1a in 64 bits. Databases and the agent's log store its values, so this function must not change.
#include <cstdint>
#include <string_view>

namespace edgelog {

// To hash several pieces, pass the hash of the earlier ones.
constexpr std::uint64_t fnv1a(std::string_view bytes, std::uint64_t hash = 0xcbf29ce484222325) {
  for (const char c : bytes) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace edgelog
