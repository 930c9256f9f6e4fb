#pragma once
// Checks a mosquitto.conf before Mosquitto runs with it. Any thread.
#include <string>

#include "common/base/result.h"

namespace edgelog::enrol {

// In Mosquitto's folder: the latest mosquitto.conf that passed check_conf(). The enrolment service keeps it.
inline constexpr const char* good_conf_file = "mosquitto.conf.good";

// Asks the installed Mosquitto to parse `conf`, and checks its safeguards. Code::invalid: it must not be used.
Status check_conf(const std::string& conf, const std::string& folder);

}  // namespace edgelog::enrol
