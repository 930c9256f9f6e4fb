#pragma once
// Asks the Mosquitto that runs on this machine which files it has loaded. Calls block. Any thread.
//
// Each access list lets the supervisor's user write to one topic, which names the version of all files. So Mosquitto
// has loaded a version if it accepts a message for that topic and refuses one for another.
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/time.h"
#include "enrol/core/mosquitto_conf.h"

namespace edgelog::enrol {

enum class Loaded : unsigned char {
  current,
  earlier,   // other files, or other passwords
  no_rules,  // it lets everybody do everything
  stopped,   // it will load the current files when it starts
};

class RunningMosquitto {
 public:
  // `folder` has Mosquitto's files, and `conf` is the configuration with which it runs.
  RunningMosquitto(std::string folder, std::string conf) : folder_(std::move(folder)), conf_(std::move(conf)) {}
  // With the last good configuration of the folder.
  static Result<RunningMosquitto> of_folder(const std::string& folder);

  // Fails if Mosquitto runs but does not answer.
  Result<Loaded> loaded() const;
  // Succeeds once Mosquitto has the current files. Code::not_found: it does not run. That is final at once, unless
  // `may_start`.
  Status await_current(Duration timeout, bool may_start = false) const;
  // Closes the connection of this site, if it has one, and tells the gateways that it is offline.
  Status disconnect(const std::string& site) const;
  const std::string& conf() const { return conf_; }

 private:
  Result<std::string> converse(const std::string& client_id, const Buffer& packets, std::size_t publications) const;

  std::string folder_, conf_;
};

// Succeeds once the published files decide who gets in: Mosquitto has loaded them, or it does not run. Then closes
// the connection of `site`, unless that is empty.
Status confirm_access(const std::string& folder, Duration timeout, const std::string& site = "");

// Whether some program on this machine accepts connections there.
bool is_listening(const Listener& listener);

}  // namespace edgelog::enrol
