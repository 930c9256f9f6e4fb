#include "common/uplink/download.h"

#include "common/wire/codec.h"

namespace edgelog::uplink {
namespace {

constexpr std::byte download_request_format{40}, download_part_format{41};
constexpr std::size_t order_hash_bytes_max = 64;

template <class M>
Buffer encode_download_message(std::byte format, const M& message) {
  Buffer out(1, format);
  wire::Encoder encoder(out, 0, false);
  M::describe(encoder, message);
  return out;
}

// Returns the bytes that follow the message.
template <class M>
std::optional<Bytes> decode_download_message(std::byte format, Bytes payload, M& message) {
  if (payload.empty() || payload[0] != format) return std::nullopt;
  wire::Decoder decoder(payload.subspan(1), 0, false);
  M::describe(decoder, message);
  if (!decoder.ok() || message.order.size() > order_hash_bytes_max || message.position < 0) return std::nullopt;
  return payload.last(decoder.left());
}

}  // namespace

Buffer encode(const DownloadRequest& request) { return encode_download_message(download_request_format, request); }

Buffer encode(const DownloadPart& part) {
  Buffer out = encode_download_message(download_part_format, part);
  append(out, part.bytes);
  return out;
}

std::optional<DownloadRequest> download_request_in(Bytes payload) {
  DownloadRequest request;
  if (!decode_download_message(download_request_format, payload, request)) return std::nullopt;
  if (request.length < 1 || request.length > download_block_bytes) return std::nullopt;
  return request;
}

std::optional<DownloadPart> download_part_in(Bytes payload) {
  DownloadPart part;
  const auto rest = decode_download_message(download_part_format, payload, part);
  if (!rest || std::ssize(*rest) > download_block_bytes) return std::nullopt;
  if (part.state < PartState::sent || part.state > PartState::missing) return std::nullopt;
  if (rest->empty() != (part.state != PartState::sent)) return std::nullopt;
  part.bytes = *rest;
  return part;
}

}  // namespace edgelog::uplink
