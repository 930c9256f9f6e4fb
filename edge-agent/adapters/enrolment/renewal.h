#pragma once
// Keeps the site's certificate, its CA and its list of servers up to date. Loop thread; each request has a thread of
// its own.
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/mqtt/io/mqtt_options.h"
#include "edge-agent/adapters/enrolment/renewal_schedule.h"

namespace edgelog::agent {

struct RenewalOptions {
  std::string data;
  io::TlsOptions tls;
  std::vector<std::string> services, servers;  // HOST:PORT of enrolment and of MQTT; without services, it only warns
  io::Proxy proxy = {};
  std::string orders_ca_file = {};  // manage.ca_file, which renewal does not replace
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
  // As in expiry.h. The site's own clock may be wrong, so `now` should be the gateway's.
  std::string expiry_problem(WallMillis now) const;
  const std::vector<std::string>& servers() const { return options_.servers; }

 private:
  void finish(Instant now, Result<Renewed> result);
  void read_expiry(Instant now);

  RenewalOptions options_;
  RenewalSchedule schedule_;
  std::future<Result<Renewed>> request_;
  std::string problem_;
  // The cause in problem_. Until the first answer it is not empty, so that a restart does not look like a recovery.
  std::string failure_ = "no answer yet";
  bool refused_ = false;
  std::optional<WallMillis> expires_;
  Instant read_expiry_at_{};
};

}  // namespace edgelog::agent
