#pragma once
// The file beside a segment that says which batches each site has in it (cloud-broker/sites).
#include <string>

#include "cloud-broker/log/segment.h"

namespace edgelog::broker::disklog {

// A smaller segment is read as fast without one.
inline constexpr std::uint64_t site_indexed_bytes_min = 64 << 10;

inline std::string site_index_name(const SegmentInfo& segment) {
  const std::string name = segment_name(segment.base, segment.version);
  return name.substr(0, name.rfind('.')) + ".sites";
}

}  // namespace edgelog::broker::disklog
