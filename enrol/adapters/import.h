#pragma once
// What a server starts from: a new CA, or the folder of deploy/mosquitto.py.
#include <string>
#include <vector>

#include "common/enrol/form.h"
#include "enrol/core/register.h"

namespace edgelog::enrol {

struct Origin {
  Form files;  // the shared files, by name
  std::vector<Fact> facts = {};
  std::vector<std::string> hosts = {};  // of the earlier server certificate
  std::string conf = {};                // the earlier mosquitto.conf
};

Origin new_server_credentials();
// Only reads the folder. Its certificates, passwords and revocations stay valid.
Result<Origin> import_origin(const std::string& folder);

}  // namespace edgelog::enrol
