#include "edge-agent/proxy/translate.h"

namespace edgelog::agent {
using mqtt::Type;
using mqtt::Version;

namespace {

template <class Packet>
bool recode(const mqtt::Frame& frame, Version from, PacketQueue& out) {
  Packet packet;
  if (!decode(frame, from, packet)) return false;
  out.encode(packet, from == Version::v5 ? Version::v311 : Version::v5);
  return true;
}

}  // namespace

mqtt::Connect connect_in_version_5(mqtt::Connect packet) {
  packet.protocol = "MQTT";
  packet.level = 5;
  if (!packet.clean_start) packet.properties.session_expiry_s = mqtt::never_expires;
  return packet;
}

std::uint8_t connack_in_version_3(std::uint8_t reason) {
  switch (reason) {
    case 0x84: return 1;                                        // protocol version
    case 0x85: return 2;                                        // client id
    case 0x86: return 4;                                        // user name or password
    case 0x87:                                                  // not authorized
    case 0x8a: return 5;                                        // banned
    default: return reason < mqtt::reason_failed ? reason : 3;  // server unavailable
  }
}

bool to_version_5(mqtt::Frame frame, const mqtt::Connect& hello, PacketQueue& to_server) {
  if (hello.is_version_31()) frame.flags = 2;  // MQTT 3.1 may set DUP on the first two
  switch (frame.type) {
    case Type::unsubscribe: return recode<mqtt::Unsubscribe>(frame, Version::v311, to_server);
    case Type::pubrel: return recode<mqtt::Pubrel>(frame, Version::v311, to_server);
    default: to_server.add(frame.whole); return true;
  }
}

bool to_version_3(const mqtt::Frame& frame, PacketQueue& to_device) {
  switch (frame.type) {
    case Type::pubrel: return recode<mqtt::Pubrel>(frame, Version::v5, to_device);
    case Type::pubcomp: return recode<mqtt::Pubcomp>(frame, Version::v5, to_device);
    case Type::unsuback: return recode<mqtt::Unsuback>(frame, Version::v5, to_device);
    default: to_device.add(frame.whole); return true;
  }
}

}  // namespace edgelog::agent
