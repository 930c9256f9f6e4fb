#pragma once
// The running enrolment service: HTTPS for sites and servers, and the upkeep of register and Mosquitto's files.
#include <string>

#include "common/config/quantity.h"
#include "enrol/adapters/home.h"

namespace edgelog::enrol {

struct ServiceOptions {
  std::string listen;  // a host; empty: all addresses
  config::Endpoint admin;
  Duration lifetime;  // of a site's certificate
};

// Until SIGINT or SIGTERM.
Status run_service(Home& home, const ServiceOptions& options);

}  // namespace edgelog::enrol
