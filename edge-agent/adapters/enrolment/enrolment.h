#pragma once
// What enrolment leaves in the agent's data folder.
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::agent {

struct EnrolmentFiles {
  std::string folder, key, certificate, ca;
  std::string settings;  // written last
  std::string proxy;     // the URL of the proxy that enrolment used, if it used one

  // Also true if this user may not look: reading then says why.
  bool may_exist() const;
};

EnrolmentFiles enrolment_files(const std::string& data);

// The settings that enrolment decides.
struct Enrolment {
  std::string id, site;
  std::vector<std::string> servers, services;  // HOST:PORT of MQTT and of enrolment
  std::uint16_t only_port = 0;                 // the site may reach no other port; 0: it may reach all
  bool operator==(const Enrolment&) const = default;

  // HOST:PORT as this site dials it.
  std::string reachable(const std::string& address) const;
  // Takes the lists that a service told.
  void set_servers(const std::vector<std::string>& mqtt, const std::vector<std::string>& enrolment);

  static Result<Enrolment> read(const std::string& path);
  Status write(const std::string& path) const;
};

}  // namespace edgelog::agent
