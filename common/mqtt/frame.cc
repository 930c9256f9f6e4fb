#include "common/mqtt/frame.h"

#include <array>

namespace edgelog::mqtt {

namespace {
constexpr std::size_t length_bytes_max = 4;
}

const char* name(Type type) {
  static constexpr std::array<const char*, 16> names = {
      "reserved",  "CONNECT", "CONNACK",     "PUBLISH",  "PUBACK",  "PUBREC",   "PUBREL",     "PUBCOMP",
      "SUBSCRIBE", "SUBACK",  "UNSUBSCRIBE", "UNSUBACK", "PINGREQ", "PINGRESP", "DISCONNECT", "AUTH"};
  return names[static_cast<std::size_t>(type) & 15];
}

Cut cut_packet(Bytes data, std::size_t packet_bytes_max) {
  if (data.empty()) return {Cut::Result::incomplete, {}, 2};
  const auto first = std::to_integer<std::uint8_t>(data[0]);
  if (first >> 4 == 0) return {Cut::Result::malformed, {}, 0};
  std::size_t length = 0, header = 1;
  for (;; ++header) {
    if (header > length_bytes_max) return {Cut::Result::malformed, {}, 0};
    if (header == data.size()) return {Cut::Result::incomplete, {}, header + 1};
    const auto byte = std::to_integer<std::size_t>(data[header]);
    length |= (byte & 0x7f) << (7 * (header - 1));
    if (byte < 0x80) break;
  }
  ++header;
  const std::size_t size = header + length;
  if (size > packet_bytes_max) return {Cut::Result::too_large, {}, size};
  if (size > data.size()) return {Cut::Result::incomplete, {}, size};
  const Frame frame{static_cast<Type>(first >> 4), static_cast<std::uint8_t>(first & 15), data.subspan(header, length),
                    data.first(size)};
  return {Cut::Result::packet, frame, size};
}

Frame beginning(Bytes data) {
  std::size_t header = 2;
  while (std::to_integer<unsigned>(data[header - 1]) >= 0x80) ++header;
  const auto first = std::to_integer<unsigned>(data[0]);
  return {static_cast<Type>(first >> 4), static_cast<std::uint8_t>(first & 15), data.subspan(header), data};
}

}  // namespace edgelog::mqtt
