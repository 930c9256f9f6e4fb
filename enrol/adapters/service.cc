#include "enrol/adapters/service.h"

#include <algorithm>
#include <future>
#include <map>

#include "common/base/log.h"
#include "common/enrol/client.h"
#include "common/http/admin.h"
#include "common/io/loop.h"
#include "common/io/process.h"
#include "enrol/adapters/desk.h"
#include "enrol/adapters/peer.h"

namespace edgelog::enrol {
namespace {

constexpr Duration upkeep_period = seconds(3);
constexpr std::size_t service_threads = 64, request_bytes_max = 16 << 10;

// Created, run and destroyed by the main thread; answer() runs on the HTTP threads.
class RunningService {
 public:
  RunningService(Home& home, const ServiceOptions& options)
      : home_(home),
        desk_(home, options.lifetime),
        https_({.purpose = "enrolment",
                .threads = service_threads,
                .body_bytes_max = request_bytes_max,
                .certificate_file = home.path("service.pem"),
                .key_file = home.path("service.pem")}) {
    route("/v1/enrol", &Desk::enrol);
    route("/v1/renew", &Desk::renew);
    route("/v1/join", &Desk::join);
    route("/v1/sync", &Desk::sync, {.token = home.server_token()});
    metrics_.add("edgelog_enrol_sites", "Sites that may connect.", sites_);
    metrics_.add("edgelog_enrol_unreachable_servers", "Servers whose register cannot be copied.", unreachable_);
    metrics_.add("edgelog_enrol_refusals_total", "Requests that were refused or failed.", refusals_);
  }

  Status start(const ServiceOptions& options) {
    TRY(tend_files());
    const auto own = config::parse_endpoint(home_.address());
    TRY(own);
    Status listening = https_.start(options.listen.empty() ? "::" : options.listen, own->port);
    if (!listening && options.listen.empty()) listening = https_.start("0.0.0.0", own->port);  // no IPv6
    TRY(listening);
    TRY(admin_.start(options.admin.host, options.admin.port));
    LOG(info, "enrolment is ready at {}; admin port {}", home_.address(), admin_.port());
    return Ok{};
  }

  void upkeep() {
    const Status files = tend_files();
    readiness_.report("files", files ? "" : files.error().what);
    log_change(files_trouble_, files, "files");
    tend_peers();
  }

 private:
  using Handler = Result<Form> (Desk::*)(const Form&);
  struct Link {
    Peer peer;
    std::string trouble = {};
    std::future<Status> pulling = {};  // a server that hangs must not delay the others
  };

  void route(const std::string& path, Handler handler, const http::Login& login = {}) {
    https_.post(path, [this, handler](const http::Request& request) { return answer(request, handler); }, login);
  }

  http::Answer answer(const http::Request& request, Handler handler) {
    constexpr const char* type = "application/x-www-form-urlencoded";
    const auto result = (desk_.*handler)(Form::parse(request.body));
    if (result) return {200, type, result->encode()};
    const Error& error = result.error();
    const std::lock_guard lock(refusals_mutex_);
    refusals_.add();
    if (std::uint64_t suppressed = 0; refusal_log_.pass(io::boottime_now(), suppressed))
      LOG(warning, "{} from {}: {}", request.path, request.peer, error.what);
    const int status = error.code == Code::invalid ? 403 : error.code == Code::not_found ? status_misdirected : 503;
    return {status, type, Form{{"error", error.what}}.encode()};
  }

  Status tend_files() {
    return home_.locked([this](const Register& known) -> Status {
      sites_.set(
          std::ranges::count_if(known.sites(), [](const auto& site) { return site.second.current() != nullptr; }));
      TRY(home_.publish(known));
      return drop_expired_bundles(home_);
    });
  }

  void tend_peers() {
    const auto addresses = Peer::addresses(home_);
    if (!addresses) return;  // tend_files() has reported it
    std::vector<std::string> troubles;
    for (const std::string& address : *addresses) {
      Link& link = links_.try_emplace(address, Link{Peer(home_, address)}).first->second;
      if (link.pulling.valid() && link.pulling.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
        log_change(link.trouble, link.pulling.get(), "copying the register of " + address);
      if (!link.pulling.valid()) link.pulling = std::async(std::launch::async, [&link] { return link.peer.pull(); });
      if (!link.trouble.empty()) troubles.push_back(link.trouble + "; its revocations do not reach this server");
    }
    unreachable_.set(std::ssize(troubles));
    readiness_.note("servers", std::move(troubles));
  }

  static void log_change(std::string& trouble, const Status& status, const std::string& subject) {
    const std::string now = status ? "" : status.error().what;
    if (std::exchange(trouble, now) == now) return;
    if (status)
      LOG(info, "{}: works again", subject);
    else
      LOG(warning, "{}: {}; retrying", subject, now);
  }

  Home& home_;
  Desk desk_;
  std::map<std::string, Link> links_;
  std::string files_trouble_;
  std::mutex refusals_mutex_;
  log::RateLimit refusal_log_{20, seconds(60)};
  Counter refusals_;
  Gauge sites_, unreachable_;
  MetricList metrics_;
  http::Readiness readiness_;
  http::Admin admin_{metrics_, readiness_};
  http::Server https_;
};

}  // namespace

Status run_service(Home& home, const ServiceOptions& options) {
  const io::Signals stop{SIGINT, SIGTERM};
  RunningService service(home, options);
  TRY(service.start(options));
  do service.upkeep();
  while (stop.wait(upkeep_period) < 0);
  return Ok{};
}

}  // namespace edgelog::enrol
