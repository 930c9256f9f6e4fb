#pragma once
// A command that an input without a server gives to a device that is connected to it.
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/time.h"

namespace edgelog::agent {

struct DeviceCommand {
  std::string topic, payload;
  std::vector<std::string> logins;  // only clients with one of these user names get it
  Duration expires_in{0};           // a client that has not acknowledged it by then is disconnected
};

enum class CommandFate : std::uint8_t {
  acknowledged,       // by one client at least
  refused_by_device,  // every client that subscribes with QoS 1 or 2 answered with an error of MQTT 5
  sent_without_ack,   // the clients subscribe with QoS 0
  unknown,            // a connection ended first
};

}  // namespace edgelog::agent
