#pragma once
// MQTT's packet framing: a byte with type and flags, the remaining length in one to four bytes of seven bits each, then
// the packet's body (MQTT 3.1.1 and 5.0, section 2). Pure; views into the caller's bytes.
#include <cstddef>
#include <cstdint>

#include "common/base/bytes.h"

namespace edgelog::mqtt {

enum class Type : std::uint8_t {
  connect = 1,
  connack,
  publish,
  puback,
  pubrec,
  pubrel,
  pubcomp,
  subscribe,
  suback,
  unsubscribe,
  unsuback,
  pingreq,
  pingresp,
  disconnect,
  auth
};
const char* name(Type type);

struct Frame {
  Type type;
  std::uint8_t flags;  // the lower four bits of the first byte
  Bytes body;
  Bytes whole;  // with its header, as received
};

// The largest packet that the remaining length can express, with its header.
inline constexpr std::size_t packet_bytes_limit = 268'435'455 + 5;

struct Cut {
  enum class Result : unsigned char { packet, incomplete, malformed, too_large } result;
  Frame frame;        // of a whole packet
  std::size_t bytes;  // the packet's size as far as it is known: what to wait for, or what was too large
};

// Cuts the first packet off `data`. A packet above `packet_bytes_max` is too_large as soon as its length is known.
Cut cut_packet(Bytes data, std::size_t packet_bytes_max);
// The first bytes of a packet as a frame. `data` includes the whole fixed header.
Frame beginning(Bytes data);

}  // namespace edgelog::mqtt
