#pragma once
// The running enrolment service: HTTPS for sites and servers, and the upkeep of register and Mosquitto's files.
#include <string>

#include "common/config/quantity.h"
#include "enrol/adapters/server_folder.h"

namespace edgelog::enrol {

struct ServiceOptions {
  std::string listen;  // a host; empty: all addresses
  config::Endpoint admin;
  Duration lifetime;  // of a site's certificate
};

// Until SIGINT or SIGTERM. When `init` gives the server of `folder` another name, the service takes it.
Status run_service(const std::string& folder, const ServiceOptions& options);

}  // namespace edgelog::enrol
