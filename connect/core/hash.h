#pragma once
// FNV-1a in 64 bits. Hashes are stored in databases, so this function must not change.
#include <cstdint>
#include <string_view>

namespace edgelog::connect {

constexpr std::uint64_t hash_of(std::string_view text, std::uint64_t hash = 0xcbf29ce484222325) {
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace edgelog::connect
