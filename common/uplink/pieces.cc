#include "common/uplink/pieces.h"

#include "common/wire/codec.h"

namespace edgelog::uplink {
namespace {

template <class M>
Buffer encode_behind(std::int8_t format, const M& message) {
  Buffer out(1, static_cast<std::byte>(format));
  wire::Encoder encoder(out, 0, false);
  M::describe(encoder, message);
  return out;
}

// Returns the bytes that follow the message.
template <class M>
std::optional<Bytes> decode_behind(std::int8_t format, Bytes payload, M& message) {
  if (payload.empty() || static_cast<std::int8_t>(payload[0]) != format) return std::nullopt;
  wire::Decoder decoder(payload.subspan(1), 0, false);
  M::describe(decoder, message);
  return decoder.ok() ? std::optional(payload.last(decoder.left())) : std::nullopt;
}

}  // namespace

Buffer encode(const Piece& piece) {
  Buffer out = encode_behind(piece_format, piece);
  append(out, piece.bytes);
  return out;
}

Buffer encode(const PieceReceipt& receipt) { return encode_behind(piece_receipt_format, receipt); }

std::optional<Piece> piece_in(Bytes payload) {
  Piece piece;
  const auto rest = decode_behind(piece_format, payload, piece);
  if (!rest || piece.total <= 0 || piece.offset < 0 || std::ssize(*rest) > piece.total - piece.offset)
    return std::nullopt;
  piece.bytes = *rest;
  return piece;
}

std::optional<PieceReceipt> piece_receipt_in(Bytes payload) {
  PieceReceipt receipt;
  return decode_behind(piece_receipt_format, payload, receipt) ? std::optional(receipt) : std::nullopt;
}

}  // namespace edgelog::uplink
