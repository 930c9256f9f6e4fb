#pragma once
// Runs Mosquitto as a child, reloads it when its files change, and closes the connections of revoked sites. It has
// Mosquitto's rights and no more: the enrolment service, which is another user, cannot signal Mosquitto.
#include <string>

#include "common/base/result.h"

namespace edgelog::enrol {

// Until SIGINT or SIGTERM, or until Mosquitto ends, which is an error. Root first becomes `user`. See
// runtime_files.h for the folder that systemd names in RUNTIME_DIRECTORY.
Status supervise_mosquitto(const std::string& folder, const std::string& user);

}  // namespace edgelog::enrol
