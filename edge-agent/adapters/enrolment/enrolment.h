#pragma once
// What enrolment leaves in the agent's data folder.
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::agent {

struct EnrolmentFiles {
  std::string folder, key, certificate, ca;
  std::string settings;  // written last

  // Also true if this user may not look: reading then says why.
  bool may_exist() const;
};

EnrolmentFiles enrolment_files(const std::string& data);

// The settings that enrolment decides.
struct Enrolment {
  std::string id, site;
  std::vector<std::string> servers, services;  // HOST:PORT of MQTT and of enrolment
  bool operator==(const Enrolment&) const = default;

  static Result<Enrolment> read(const std::string& path);
  Status write(const std::string& path) const;
};

}  // namespace edgelog::agent
