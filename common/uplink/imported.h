#pragma once
// The producer ids of `edgelog import`. docs/internals/formats.md, "Imports", has the format.
#include <cstdint>
#include <string_view>

#include "common/base/ids.h"
#include "common/uplink/names.h"

namespace edgelog::uplink {

inline constexpr std::string_view import_key_prefix = "import/";  // of its record in edgelog.watch

// Bits 001, 29 bits of SHA-256(site), 32 bits of the import's id. No agent has such an id, and no cluster hands one
// out.
inline ProducerId import_producer_id(std::string_view site, std::uint32_t import_bits) {
  return ProducerId{static_cast<std::int64_t>(std::uint64_t{1} << 61 | sha256_prefix(site) >> 35 << 32 | import_bits)};
}

constexpr bool is_import_producer_id(ProducerId id) { return id.value() >> 61 == 1; }

}  // namespace edgelog::uplink
