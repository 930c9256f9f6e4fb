#pragma once
// What `init` and `join` are about to make of this server. Everything is checked here, before anything changes.
#include <cstdint>
#include <string>
#include <vector>

#include "enrol/commands/commands.h"

namespace edgelog::enrol {

struct Plan {
  std::string folder, mosquitto_folder;
  std::string host, address;
  std::vector<std::string> hosts;
  std::uint16_t mqtt_port = 0;  // that sites are given
  std::string new_conf;         // empty: mosquitto.conf stays as it is
};

// What no flag names stays as an earlier run left it. `imported` is a mosquitto.conf to take over, or empty.
Result<Plan> read_plan(const Arguments& arguments, const std::string& host, const std::string& imported);

}  // namespace edgelog::enrol
