#pragma once
// How a site fetches the download that its upgrade order names (docs/internals/formats.md, "Upgrades").
//
//   edgelog/1/hb/<agent>   agent    DownloadRequest; the site sets the pace, and repeats what is not answered
//   edgelog/1/ack/<agent>  gateway  DownloadPart
//
// A gateway keeps only the last request of each site. Agents and gateways up to 0.5 ignore both by their first byte.
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/bytes.h"

namespace edgelog::uplink {

// The log holds a download in blocks of this size. A part ends where its block ends, so it may be shorter than asked.
inline constexpr std::int32_t download_block_bytes = 64 << 10;

struct DownloadRequest {
  std::string order;  // fleet::short_hash() of the signed order
  std::int64_t position = 0;
  std::int32_t length = 0;  // 1 to download_block_bytes
  bool operator==(const DownloadRequest&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.order);
    v.field(m.position);
    v.field(m.length);
  }
};

// withdrawn: the log has no such order for the site any more. missing: the log has lost these bytes.
enum class PartState : std::int8_t { sent, withdrawn, missing };

struct DownloadPart {
  std::string order;  // this and the next are the request's
  std::int64_t position = 0;
  PartState state = PartState::sent;
  Bytes bytes = {};
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.order);
    v.field(m.position);
    v.field(m.state);
  }
};

Buffer encode(const DownloadRequest& request);
Buffer encode(const DownloadPart& part);
// Both return nothing for another message, and for one that is malformed. `bytes` is a view into `payload`.
std::optional<DownloadRequest> download_request_in(Bytes payload);
std::optional<DownloadPart> download_part_in(Bytes payload);

}  // namespace edgelog::uplink
