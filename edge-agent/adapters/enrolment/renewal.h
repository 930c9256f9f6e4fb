#pragma once
// Keeps the site's certificate and its list of servers up to date. Loop thread; each request has a thread of its own.
#include <future>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/mqtt/io/mqtt_options.h"
#include "edge-agent/adapters/enrolment/renewal_schedule.h"

namespace edgelog::agent {

struct RenewalOptions {
  std::string data;
  io::TlsOptions tls;
  std::vector<std::string> services, servers;  // HOST:PORT of enrolment and of MQTT
  io::Proxy proxy = {};
};

struct Renewed {
  RenewalOptions options;
  Duration again{};
  bool replaced = false;  // the certificate
};

class Renewal {
 public:
  Renewal(RenewalOptions options, std::uint64_t seed) : options_(std::move(options)), schedule_(seed) {}
  // A request is not waited for when the agent stops.
  static bool has_thread();

  // About once a second.
  void tend(Instant now, bool connected);
  const std::string& problem() const { return problem_; }
  const std::vector<std::string>& servers() const { return options_.servers; }

 private:
  void finish(Instant now, Result<Renewed> result);

  RenewalOptions options_;
  RenewalSchedule schedule_;
  std::future<Result<Renewed>> request_;
  std::string problem_;
};

}  // namespace edgelog::agent
