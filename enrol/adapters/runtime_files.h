#pragma once
// The files that the supervisor writes for its Mosquitto, in a folder that only their common user may enter.
//
// The originals belong to the enrolment service, and an operator may edit some at any time. Mosquitto reads copies that
// were checked, and a configuration that names those.
#include <string>

#include "common/base/result.h"

namespace edgelog::enrol {

class RuntimeFiles {
 public:
  // Without a `runtime` folder, open() makes a temporary one.
  RuntimeFiles(std::string folder, std::string runtime) : folder_(std::move(folder)), runtime_(std::move(runtime)) {}
  ~RuntimeFiles();
  RuntimeFiles(const RuntimeFiles&) = delete;
  RuntimeFiles& operator=(const RuntimeFiles&) = delete;

  // Also makes child processes use the system's OpenSSL settings, but without session tickets. Agents resume no
  // sessions, and OpenSSL 3.0 parses the site's certificate again for each ticket.
  Status open();
  // Before Mosquitto starts or reloads. Checks every file that Mosquitto would read, and copies none unless all are
  // good. A bad mosquitto.conf is logged, and the last good one takes its place.
  Status copy();

  std::string conf_path() const { return runtime_ + "/mosquitto.conf"; }
  const std::string& conf() const { return conf_; }  // as it was last copied

 private:
  Result<std::string> usable_conf() const;

  const std::string folder_;
  std::string runtime_, conf_;
  bool temporary_ = false;
};

}  // namespace edgelog::enrol
