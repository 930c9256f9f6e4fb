#pragma once
// The files that the supervisor writes for its Mosquitto, in a folder that only their common user may enter.
//
// Mosquitto wants to own its access list and passwords. The originals belong to the enrolment service, so that
// Mosquitto cannot change them; it gets copies, and a configuration that names those.
#include <string>
#include <utility>

#include "common/base/result.h"

namespace edgelog::enrol {

class RuntimeFiles {
 public:
  // Without a `runtime` folder nothing is written, and Mosquitto reads the originals.
  RuntimeFiles(std::string folder, std::string runtime) : folder_(std::move(folder)), runtime_(std::move(runtime)) {}

  std::string conf() const { return (runtime_.empty() ? folder_ : runtime_) + "/mosquitto.conf"; }
  // Before Mosquitto starts or reloads.
  Status copy() const;
  // Makes child processes use the system's OpenSSL settings, but without session tickets. Agents resume no sessions,
  // and OpenSSL 3.0 parses the site's certificate again for each ticket.
  Status disable_tickets() const;

 private:
  std::string folder_, runtime_;
};

}  // namespace edgelog::enrol
