#pragma once
// Another server's enrolment service. Calls block. One thread at a time.
#include <string>
#include <vector>

#include "enrol/adapters/server_folder.h"

namespace edgelog::enrol {

class Peer {
 public:
  Peer(ServerFolder& home, std::string address) : home_(home), address_(std::move(address)) {}
  // All servers in the register except this one.
  static Result<std::vector<std::string>> addresses(ServerFolder& home);

  // Introduces this server, and learns the facts that the peer has added since the last call.
  Status pull();
  // On success the peer has stored the facts, and has updated its Mosquitto's files.
  Status tell(const std::vector<Fact>& facts) const;

 private:
  ServerFolder& home_;
  std::string address_, run_;
  std::int64_t next_ = 0;
};

}  // namespace edgelog::enrol
