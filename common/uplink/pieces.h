#pragma once
// How a batch crosses a thin link in pieces (docs/internals/wire.md, "Pieces").
//
//   edgelog/1/look/<shard>/<agent>/<topic>  agent    Piece
//   edgelog/1/ack/<agent>                   gateway  PieceReceipt, only when a piece does not fit
//
// Pieces use the topic of looks because every access list allows it, and because a gateway up to 0.4 drops what it
// cannot decode there. On the topic of batches it might take a piece for a damaged batch.
#include <compare>
#include <cstdint>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/ids.h"

namespace edgelog::uplink {

inline constexpr std::int8_t piece_format = 32, piece_receipt_format = 33;

// Tells the batches of one site apart.
struct AssemblyId {
  std::int32_t crc = 0;  // CRC-32C of all bytes of the batch
  std::int32_t tag = 0;  // the agent's choice; it differs between batches that are sent close together
  auto operator<=>(const AssemblyId&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.crc);
    v.field(m.tag);
  }
};

// Bytes [offset, offset + bytes.size()) of a batch. An empty last piece asks the gateway to forward the batch again.
struct Piece {
  AssemblyId id;
  PartitionIndex partition;
  std::int32_t total = 0, offset = 0;
  std::int8_t pass = 0;  // changes whenever the agent has followed a receipt
  Bytes bytes = {};
  bool is_last() const { return static_cast<std::size_t>(total - offset) == bytes.size(); }
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.id);
    v.field(m.partition);
    v.field(m.total);
    v.field(m.offset);
    v.field(m.pass);
  }
};

// A gateway holds the first `bytes` of this batch.
struct Assembled {
  AssemblyId id;
  std::int32_t bytes = 0;
  bool operator==(const Assembled&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.id);
    v.field(m.bytes);
  }
};

// Says where the agent must continue. A receipt never acknowledges or refuses events.
struct PieceReceipt {
  static constexpr std::int32_t send_whole = -1, no_room = -2;  // instead of a count of bytes
  Assembled has;
  std::int8_t pass = 0;  // of the piece that did not fit
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.has);
    v.field(m.pass);
  }
};

Buffer encode(const Piece&);
Buffer encode(const PieceReceipt&);
// Nothing for any other message, or for a piece that does not lie within its batch. `bytes` is a view into `payload`.
std::optional<Piece> piece_in(Bytes payload);
std::optional<PieceReceipt> piece_receipt_in(Bytes payload);

}  // namespace edgelog::uplink
