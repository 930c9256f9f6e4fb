#pragma once
// Translates between a device of MQTT 3.1 or 3.1.1 and a server that is addressed in MQTT 5. Only MQTT 5 reveals
// whether the server accepted a publish. ProxySession translates PUBLISH, PUBACK and PUBREC itself;
// overlaps.h has SUBSCRIBE and SUBACK.
#include <cstdint>

#include "edge-agent/proxy/packet_queue.h"

namespace edgelog::agent {

mqtt::Connect connect_in_version_5(mqtt::Connect packet);
std::uint8_t connack_in_version_3(std::uint8_t reason);

// Both return false for a malformed packet. `hello` is the device's CONNECT.
bool to_version_5(mqtt::Frame frame, const mqtt::Connect& hello, PacketQueue& to_server);
bool to_version_3(const mqtt::Frame& frame, PacketQueue& to_device);

}  // namespace edgelog::agent
