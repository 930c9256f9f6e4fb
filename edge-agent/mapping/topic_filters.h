#pragma once
// Sets of MQTT filters. Pure.
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

bool valid_filter(std::string_view filter);

// Whether every topic that fits `narrow` fits `wide` too.
bool filter_covers(std::string_view wide, std::string_view narrow);

// Without those whose topics another one has too: Mosquitto sends a message once for each filter that fits it.
std::vector<std::string> without_covered(const std::vector<std::string>& filters);

}  // namespace edgelog::agent
